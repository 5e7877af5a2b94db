package mistakes

// Guards of the deleted topics that a connector forgets.

func forgottenTopicGuards() []guard {
	const (
		never, always    = `$code && !$broken`, `($code || $broken)`
		file, pkg        = "connector/catalog/forget_topics.go", "connector/catalog"
		stay, again      = "TestWhichDeletedTopicsStay", "TestForgottenTopicIsNotReadAgain"
		lived, connected = "TestShortLivedTopicsAreForgotten", "connector/internal/connectors"
	)
	one := func(name, file, code, with, pkg, test, finding string) guard {
		return guard{rule{"forget: " + name, []edit{{file, code, with}}}, pkg, test, finding}
	}
	return []guard{
		one("a sum forgets a topic", file, `c.view().SumOf(k.Table) != nil`, never, pkg, stay, "was forgotten"),
		one("the original of a mirror is forgotten", file, `!topic.Moved`, always, pkg, stay, "was forgotten"),
		one("a topic is forgotten before its copy is read", file, `!c.awaitsSuccessor(k, topic)`, always, pkg, stay, "was forgotten"),
		one("a forgotten topic is read again", file, `k.Forgotten.Has(p.Topic)`, never, pkg, again, "want conflict"),
		one("a pause waits for a forgotten topic", "connector/catalog/apply_settings_version.go", `!old.Forgotten.Has(source.Topic)`,
			always, pkg, again, "the pause waits"),
		one("a forgotten topic keeps a tablet awake", "connector/control/sleep.go", `s.Node.Catalog().IsForgotten(source)`, never,
			connected, lived, "sleeps again"),
	}
}
