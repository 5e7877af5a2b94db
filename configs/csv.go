package configs

// Reads how a connector's records of CSV are written.

import (
	"strconv"
	"strings"
)

// CSV says how records of CSV are written. It is zero for other formats.
type CSV struct {
	Separator string   // one character
	Header    bool     // each record begins with a line of names
	Names     []string // of the values of records without one; nil: the table's columns
	NullText  string   // stands for null
}

func (c *connectorSettings) readCSV() {
	if c.Format != FormatCSV {
		c.notOfFormat("csv")
		return
	}
	s := c.reader.section(c.node("csv"), "connectors[].csv", c.object("csv"), c.at)
	c.CSV.Separator = optional(s, "separator", ",", parseSeparator).value
	c.CSV.Header = optional(s, "header", false, parseBool).value
	c.CSV.NullText = optional(s, "null_text", "", func(v value) (string, error) { return v.text, nil }).value
	names, _ := list(s, "names", anyText)
	c.CSV.Names = values(names)
}

var separatorNames = map[string]string{"tab": "\t", `\t`: "\t", "comma": ",", "semicolon": ";", "pipe": "|", "space": " "}

func parseSeparator(v value) (string, error) {
	if separator := separatorNames[strings.ToLower(v.text)]; separator != "" {
		return separator, nil
	}
	if len(v.text) != 1 || strings.ContainsAny(v.text, "\"\r\n") {
		return "", got(v, `one character of ASCII, such as ";" or "|", or the word tab`)
	}
	return v.text, nil
}

func (p *printer) csv(c CSV) {
	if c.Separator != "" {
		p.line(2, "csv: "+flowMapping("separator", scalarText(c.Separator), "header", strconv.FormatBool(c.Header),
			"names", flowList(c.Names), "null_text", scalarText(c.NullText)))
	}
}
