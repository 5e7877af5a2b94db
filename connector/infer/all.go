package infer

// One definition for many topics.

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"nyala/configs"
	"nyala/ingest"
	"nyala/internal/topicpattern"
)

var notOfNames = regexp.MustCompile(`[^A-Za-z0-9]+`)

// ProposeAll is Propose for all topics that match a pattern. The warnings name each topic that has no
// table.
func ProposeAll(ctx context.Context, kafka ingest.Kafka, pattern topicpattern.Pattern) (sections string, warnings []string, err error) {
	found, err := kafka.Topics(ctx, pattern.Matcher())
	if err != nil {
		return "", nil, err
	}
	if len(found) == 0 {
		return "", nil, fmt.Errorf("infer: no topic's entire name matches %s: add .* where more may follow, as in shop\\..*", pattern)
	}
	var topics []string
	byTable := map[string][]string{}
	for _, t := range found {
		name := strings.ToLower(tableName(t.Name))
		topics, byTable[name] = append(topics, t.Name), append(byTable[name], t.Name)
	}
	ofTopics, noted := make([][]*draft, len(topics)), make([][]string, len(topics))
	failed := ingest.EachSample(ctx, kafka, topics, Records, func(i int, s *ingest.Sample) (err error) {
		if same := byTable[strings.ToLower(tableName(s.Topic))]; len(same) > 1 {
			return fmt.Errorf("topics %s map to one table name: infer each with --topic, and rename its table and connector",
				strings.Join(same, " and "))
		} else if s.HasDeadLetters() {
			return errors.New("it holds dead letters")
		}
		unsearched, err := FindSources(ctx, kafka, s)
		if err == nil {
			ofTopics[i], noted[i], err = (&inference{Sample: s, registry: kafka.Registry}).drafts(ctx)
			noted[i] = append(noted[i], unsearched...)
		}
		return err
	})
	var p page
	for i, topic := range topics {
		if failed[i] != nil {
			warnings = append(warnings, fmt.Sprintf("topic %s is left out: %s", topic, printable(failed[i].Error())))
			p.comment("", "warning: "+warnings[len(warnings)-1])
			continue
		}
		for _, w := range noted[i] {
			warnings = append(warnings, fmt.Sprintf("topic %s: %s", topic, w))
		}
	}
	drafts := slices.Concat(ofTopics...)
	if len(drafts) == 0 || ctx.Err() != nil {
		return "", warnings, errors.Join(ctx.Err(), fmt.Errorf("infer: %d topics match %s, and none has a table", len(topics), pattern))
	}
	return p.String() + combine(drafts, pattern), warnings, nil
}

// combine prints all tables, and one connector for the most common settings.
func combine(drafts []*draft, pattern topicpattern.Pattern) string {
	name := strings.Trim(notOfNames.ReplaceAllString(pattern.String(), "_"), "_")
	name = strings.TrimPrefix(name[:min(len(name), 24)]+"-topics", "-")
	tables, own, agree, common := "tables:\n", map[*draft]string{}, map[string][]*draft{}, ""
	for _, d := range drafts {
		head, rest, _ := strings.Cut("\n"+d.text(), "\ntables:\n")
		table, connector, _ := strings.Cut(rest, "\nconnectors:\n")
		tables, own[d] = tables+strings.ReplaceAll(head, "\n", "\n  ")[1:]+"\n"+table+"\n", connector
		if d.name != "" { // it is not named after its topic
			continue
		}
		c, err := configs.ParseStoredDefinition("tables:\n" + table + "\nconnectors:\n" + sharedConnector(name, string(pattern), connector))
		if err != nil { // its name is too long, or has too many underscores to find its topic
			continue
		}
		c.Tables = nil
		settings := c.StoredDefinition()
		agree[settings] = append(agree[settings], d)
		if len(agree[settings]) > len(agree[common]) {
			common = settings
		}
	}
	connectors, shared := "connectors:\n", agree[common]
	if len(shared) > 1 || len(shared) == len(drafts) {
		connectors += sharedConnector(name, pattern.String(), own[shared[0]])
		for _, d := range shared {
			own[d] = ""
		}
	}
	for _, d := range drafts {
		connectors += own[d]
	}
	return tables + connectors
}

// sharedConnector replaces the first lines of a draft's connector: its name, topics and table.
func sharedConnector(name, pattern, connector string) string {
	return fmt.Sprintf("  - name: %s\n    topics_regex: %s\n    table: \"{topic}\"\n%s", configs.Written(name), configs.Written(pattern),
		strings.SplitN(connector, "\n", 4)[3])
}
