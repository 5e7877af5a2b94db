package infer

// Delimited text without a header.

import (
	"bytes"
	"fmt"
	"regexp"
	"strings"

	"nyala/configs"
	"nyala/ingest/decode"
	"nyala/internal/csvline"
	"nyala/internal/recordformat"
	"nyala/store/schema"
)

// valuesMin is the fewest values of a line. One separator in each is too often chance.
const valuesMin = 3

var (
	// prose matches what logs have and rows do not: words before the first separator, a space after
	// one, a bracket at the start, and a time with a decimal comma.
	prose       = regexp.MustCompile(`^([^,;| ]* ){3}|^[^"]*[,;|] |^\s*[[{<]|:\d\d,\d{3}[ \]]`)
	plainNumber = regexp.MustCompile(`^-?(0|[1-9]\d*)(\.\d+)?$`)
	snowplowRow = regexp.MustCompile(`^([^\t]*\t){3}\d{4}-\d\d-\d\d \d\d:[^\t]*\t([^\t]*\t){2}[0-9a-fA-F-]{36}\t`)
)

// delimited returns the shape of raw values if nine in ten are a line with the same number of values,
// and otherwise nil.
func (in *inference) delimited(s *shape) *shape {
	if !recordformat.Of(s.format).Opaque || in.given != nil || textOrBinary(in.Records) == schema.Binary {
		return nil
	}
	for _, separator := range []byte("\t,;|") {
		byCount, most, all := map[int][]csvline.Line{}, 0, 0
		for _, r := range in.Records {
			line, found := csvline.From(r.Value, 0, separator)
			if !found {
				continue
			}
			all, line.NoQuotes = all+1, separator == '\t'
			end := line.End()
			if end.Fault != "" || len(bytes.TrimSpace(r.Value[end.Rest:])) > 0 {
				continue
			}
			byCount[end.Values] = append(byCount[end.Values], line)
			if len(byCount[end.Values]) > len(byCount[most]) {
				most = end.Values
			}
		}
		lines, logs := byCount[most], 0
		for _, line := range lines {
			if separator != '\t' && prose.Match(line.Data) {
				logs++
			}
		}
		if most >= valuesMin && most <= fieldsMax && 10*len(lines) >= 9*all && 2*logs < len(lines) {
			return shapeOfLines(lines, most)
		}
	}
	return nil
}

func shapeOfLines(lines []csvline.Line, count int) *shape {
	s := &shape{format: configs.FormatCSV, why: fmt.Sprintf("%d of the records are a line of %d values", len(lines), count)}
	if count == len(snowplowFields) && snowplowRow.Match(lines[0].Data) {
		s.why, s.time, s.settings = s.why+", as Snowplow's enriched events", "collector_tstamp", []string{"time_zone: UTC"}
		for _, text := range snowplowFields {
			name, kind, _ := strings.Cut(text, ":")
			s.child(name).describe(decode.Field{Type: schema.Type{Kind: snowplowKinds[kind]}}, declared)
		}
	} else {
		for i := range count { // a column that is empty so far takes any text
			s.child(fmt.Sprint("column_", i+1)).kind = stringType
		}
		for _, line := range lines {
			for line.Next() {
				if text := line.Content(new([]byte)); !line.Quoted && plainNumber.Match(text) {
					s.fields[line.Values-1].add(text)
				} else if len(text) > 0 {
					s.fields[line.Values-1].add(decode.AppendQuoted(nil, text))
				}
			}
		}
	}
	var names []string
	for _, f := range s.fields {
		names = append(names, f.name)
	}
	layout := fmt.Sprintf("csv:\n      separator: %q\n      quotes: %t\n      names: [", string(lines[0].Separator), !lines[0].NoQuotes)
	s.settings = append(s.settings, layout+strings.Join(names, ", ")+"]")
	return s
}

var snowplowKinds = map[string]schema.Kind{
	"": schema.String, "t": schema.Timestamp, "i": schema.Int64, "f": schema.Float64, "b": schema.Bool, "j": schema.JSON,
}

// snowplowFields are the fields of Snowplow's canonical event, each with its key in snowplowKinds.
var snowplowFields = strings.Fields(`
	app_id platform etl_tstamp:t collector_tstamp:t dvce_created_tstamp:t event event_id txn_id:i name_tracker v_tracker v_collector v_etl
	user_id user_ipaddress user_fingerprint domain_userid domain_sessionidx:i network_userid geo_country geo_region geo_city geo_zipcode
	geo_latitude:f geo_longitude:f geo_region_name ip_isp ip_organization ip_domain ip_netspeed page_url page_title page_referrer
	page_urlscheme page_urlhost page_urlport:i page_urlpath page_urlquery page_urlfragment refr_urlscheme refr_urlhost refr_urlport:i
	refr_urlpath refr_urlquery refr_urlfragment refr_medium refr_source refr_term mkt_medium mkt_source mkt_term mkt_content mkt_campaign
	contexts:j se_category se_action se_label se_property se_value:f unstruct_event:j tr_orderid tr_affiliation tr_total:f tr_tax:f
	tr_shipping:f tr_city tr_state tr_country ti_orderid ti_sku ti_name ti_category ti_price:f ti_quantity:i pp_xoffset_min:i
	pp_xoffset_max:i pp_yoffset_min:i pp_yoffset_max:i useragent br_name br_family br_version br_type br_renderengine br_lang
	br_features_pdf:b br_features_flash:b br_features_java:b br_features_director:b br_features_quicktime:b br_features_realplayer:b
	br_features_windowsmedia:b br_features_gears:b br_features_silverlight:b br_cookies:b br_colordepth br_viewwidth:i br_viewheight:i
	os_name os_family os_manufacturer os_timezone dvce_type dvce_ismobile:b dvce_screenwidth:i dvce_screenheight:i doc_charset doc_width:i
	doc_height:i tr_currency tr_total_base:f tr_tax_base:f tr_shipping_base:f ti_currency ti_price_base:f base_currency geo_timezone
	mkt_clickid mkt_network etl_tags dvce_sent_tstamp:t refr_domain_userid refr_device_tstamp:t derived_contexts:j domain_sessionid
	derived_tstamp:t event_vendor event_name event_format event_version event_fingerprint true_tstamp:t`)
