package place_test

import (
	"testing"
	"testing/synctest"

	"nyala/configs"
	"nyala/connector/export/place"
	"nyala/internal/connector/placetest"
	"nyala/store/vfs"
)

const (
	inHDFS   = "webhdfs://lake/exports/events"
	inBucket = "s3://" + placetest.Bucket + "/exports/events"
)

// site has a destination of each kind, in memory.
type site struct {
	*testing.T
	*placetest.Network
	hdfs    *placetest.HDFS
	s3      *placetest.S3
	env     map[string]string
	options place.Options
}

func withSite(t *testing.T, test func(*site)) {
	synctest.Test(t, func(t *testing.T) {
		s := &site{T: t, Network: placetest.NewNetwork(t)}
		s.hdfs, s.s3 = placetest.StartHDFS(s.Network), placetest.StartS3(s.Network)
		s.env = map[string]string{"AWS_ACCESS_KEY_ID": "id", "AWS_SECRET_ACCESS_KEY": "secret"}
		s.options = place.Options{
			FS: vfs.NewMem(), Dial: s.Dial,
			Env:  func(name string) (string, bool) { value, ok := s.env[name]; return value, ok },
			S3:   configs.S3{Endpoint: "http://" + placetest.S3Server, Region: "us-east-1"},
			HDFS: configs.HDFS{NameNodes: placetest.NameNode1 + "," + placetest.NameNode2, User: "nyala"},
		}
		test(s)
	})
}

func (s *site) open(to string) place.Place {
	p, err := place.Open(to, s.options)
	s.must(err)
	s.Cleanup(p.Close)
	return p
}

func (s *site) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func TestEveryKindOfPlaceConforms(t *testing.T) {
	for kind, to := range map[string]string{"directory": "/exports/events", "bucket": inBucket, "HDFS": inHDFS} {
		t.Run(kind, func(t *testing.T) {
			withSite(t, func(s *site) { placetest.Conforms(s.T, s.open(to)) })
		})
	}
}
