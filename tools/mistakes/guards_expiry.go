package mistakes

// The rules of the expiry of rows.

func expiryGuards() []guard {
	const (
		rules, pass = "connector/catalog/expiry.go", "connector/internal/job/erase/expire.go"
		never, rows = `$code && !$broken`, "id of events: got"
	)
	return []guard{
		{rule{"expiry deletes a row that was refreshed after its read", []edit{{"connector/internal/job/erase/tablet.go",
			`a, err := s.WriteRows(ctx, uint64(id), erase.Entry())`, `if $broken {
				erase.Expired = store.Cutoff{}
			}
			$code`}}}, "connector", "TestExpirySparesARowThatIsRefreshedDuringThePass", rows},
		{rule{"expiry does not wait for the input", []edit{
			{rules, `s.ConsumedUntil(t.ID); held`, never}, {rules, `held && until < cmd.AsOf`, never},
		}}, "connector", "TestExpiryWaitsForARefreshInKafka", rows},
		{rule{"expiry follows every step of the clocks", []edit{{rules,
			`if at.Now-at.Retention`, `if !$broken && at.Now-at.Retention`}}},
			"connector", "TestExpiryWaitsForTheConfirmationOfAClockJump", rows},
		{rule{"expiry ignores the slowest clock", []edit{{pass,
			`p := &expiryPass{`, `if $broken {
				at = s.Times()
			}
			$code`}}}, "connector", "TestExpiryFollowsTheSlowestClock", rows},
		{rule{"expiry skips a tablet that sleeps again", []edit{{pass,
			`found, known := p.known[key]`, `if $broken {
				key.closed = 0
			}
			$code`}}}, "connector", "TestExpiryWakesOnlyTabletsWithExpiredRows", rows},
		{rule{"verify takes every missing row for expired", []edit{{"connector/verify/expiry_times.go",
			`values == nil || c.isOld(values, row)`, `$code || $broken`}}},
			"connector", "TestOnlyExpiredRowsMayBeMissing", `got \d expired`},
	}
}
