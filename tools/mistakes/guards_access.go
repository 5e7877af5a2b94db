package mistakes

// Guards for TLS, tokens and rights.

func accessGuards() []guard {
	const (
		dir    = "connector/internal/access/"
		routes = "TestEveryRouteChecksItsRight"
		peers  = "TestPeersAreKnownByCertificate"
	)
	never := func(file, condition string) []edit { return []edit{{file, condition, `$code && !$broken`}} }
	return []guard{
		{rule{"a wildcard matches system tables", []edit{{"configs/rights.go", `!strings.HasPrefix(table, "nyala.")`,
			`($code || $broken)`}}},
			"connector", routes, `GET / as other: got 200`}, // the console admits whoever may read a table
		{rule{"a literal is taken for a column", []edit{{"store/where/bind.go", `if o.Literal {`, `if o.Literal && !$broken {`}}},
			"store", "TestInvalidLiterals", `want (no column|got a value)`},
		{rule{"an expired token is accepted", never(dir+"users.go", `!time.Now().Before(t.Expires)`)}, "connector", routes,
			`invalid token 2`},
		{rule{"a peer may claim another host", never(dir+"tls.go", `VerifyHostname(hostOf(address)) != nil`)},
			"connector", peers, `not valid for n2`},
		{rule{"the peer port accepts plain text", never("raftlog/handshake.go", `l.o.Authorize != nil`)}, "connector", peers,
			`requires TLS`},
		{rule{"keys open other tables", never(dir+"session.go", `s.user.TableID != id`)},
			"connector", "TestS3KeysOpenOneTable", `want 403`},
		{rule{"cached objects are shared between tables", []edit{{"connector/live/names.go", `return contentKey{n.table, d}`,
			"if $broken {\nn.table = 0\n}\n$code"}}},
			"connector", "TestS3KeysOpenOneTable", `got 200, want 404`},
		{rule{"keys never expire", never(dir+"users.go", `time.Now().UnixMilli() >= u.Expires`)},
			"connector", "TestS3KeysAreChecked", `ExpiredToken`},
	}
}
