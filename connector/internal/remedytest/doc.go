// Package remedytest lets a cluster test do what a user does with a remedy: read it, follow its words
// with the real command line, and look at the rows.
//
//	r := remedytest.FollowStatus(c, "change its type to %s with nyala apply --rebuild")
//	r.Run("nyala apply", r.Edited("type: int32", "type: "+r.Value(`type to (\w+)`)))
//	r.WantRows("events", "id,n", "1|7", "2|3000000000")
//
// A quote is a part of one string in the product's code, with %s for each format verb and each operand
// that is not a literal. Package test/repo reads the quotes from the calls of [Follow] and
// [FollowStatus], so they must be literals there. It fails for each remedy about rows that has none.
//
// This is not a part of package clustertest, so that only the tests that need the commands link them.
package remedytest
