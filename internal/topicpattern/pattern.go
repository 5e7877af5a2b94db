// Package topicpattern decides which topics a topics_regex selects.
//
// Users write a regular expression for entire names. A Pattern is the equivalent expression that
// is searched for anywhere in a name. Definitions, backups and the catalog store that form, and
// every release reads it so. Therefore a stored pattern selects the same topics on all nodes of a
// rolling upgrade, and after a restore, without a conversion or a data format of its own.
package topicpattern

import (
	"regexp"
	"regexp/syntax"
	"slices"
	"strings"
)

// Pattern is a regular expression that selects a topic if it matches any part of the name. Parse
// converts a user's text to it, and String converts back. The empty Pattern selects no topic.
type Pattern string

// These anchors surround a user's text. People write ^ and $, so String can tell its own from theirs.
const (
	nameStart = `\A(?:`
	nameEnd   = `)\z`
)

// Parse returns the Pattern that selects the topics whose entire names match text.
func Parse(text string) (Pattern, error) {
	if _, err := regexp.Compile(text); err != nil || text == "" {
		return "", err
	}
	if coversNames(text) {
		return Pattern(text), nil
	}

	anchored := surround(nameStart, text, nameEnd)
	if _, err := regexp.Compile(anchored); err != nil {
		return "", err
	}
	return Pattern(anchored), nil
}

// String returns what a user writes to select the same topics.
func (p Pattern) String() string {
	text := string(p)
	inner := strings.TrimSuffix(strings.TrimPrefix(text, nameStart), nameEnd)
	if parsed, err := Parse(inner); err == nil && parsed == p {
		return inner
	}
	if coversNames(text) {
		return text
	}
	return surround(".*(?:", text, ").*")
}

// Matcher returns a function that reports whether p selects a topic. An invalid Pattern selects none.
func (p Pattern) Matcher() func(topic string) bool {
	compiled, err := regexp.Compile(string(p))
	if p == "" || err != nil {
		return func(string) bool { return false }
	}
	return compiled.MatchString
}

// Matches is Matcher for a single topic.
func (p Pattern) Matches(topic string) bool { return p.Matcher()(topic) }

// Lost returns those of the topics that p selects, but that a file with the same text does not. Up
// to release 0.7.0, a file's text was stored unchanged, and so could match a part of a name.
func (p Pattern) Lost(topics []string) []string {
	entire, _ := Parse(string(p)) // an invalid Pattern has no topics to lose
	before, after := p.Matcher(), entire.Matcher()
	return slices.DeleteFunc(slices.Clone(topics), func(topic string) bool { return !before(topic) || after(topic) })
}

// surround puts a valid expression into a group.
func surround(before, text, after string) string {
	if _, err := syntax.Parse(before+text+after, syntax.Perl); err != nil {
		text += `\E` // a \Q without its end would quote the closing parenthesis
	}
	return before + text + after
}

// coversNames reports whether an expression that matches a part of a name also matches all of it.
func coversNames(text string) bool {
	parsed, err := syntax.Parse(text, syntax.Perl)
	return err == nil && reaches(parsed, syntax.OpBeginText) && reaches(parsed, syntax.OpEndText)
}

// reaches reports whether each alternative of an expression has an anchor or .* at one of its ends.
// The anchor, syntax.OpBeginText or syntax.OpEndText, says at which.
func reaches(re *syntax.Regexp, anchor syntax.Op) bool {
	switch re.Op {
	case syntax.OpCapture, syntax.OpAlternate:
		return !slices.ContainsFunc(re.Sub, func(part *syntax.Regexp) bool { return !reaches(part, anchor) })
	case syntax.OpConcat:
		if anchor == syntax.OpBeginText {
			return reaches(re.Sub[0], anchor)
		}
		return reaches(re.Sub[len(re.Sub)-1], anchor)
	case syntax.OpStar:
		return re.Sub[0].Op == syntax.OpAnyCharNotNL // a topic's name has no line break
	}
	return re.Op == anchor
}
