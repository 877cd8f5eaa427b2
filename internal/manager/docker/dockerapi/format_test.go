package dockerapi

import (
	"encoding/base64"
	"testing"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
)

func TestCredentials(t *testing.T) {
	login := []byte(`{"username":"u","password":"???>>>?"}`) // the kinds of base64 differ in these
	for _, e := range []*base64.Encoding{base64.StdEncoding, base64.RawStdEncoding, base64.URLEncoding, base64.RawURLEncoding} {
		if got, empty := credentials(e.EncodeToString(login)); got != base64.URLEncoding.EncodeToString(login) || empty {
			t.Errorf("got %s, %v", got, empty)
		}
		for _, none := range []string{"", "text", `{"Name":"web","TaskTemplate":{}}`} {
			if got, _ := credentials(e.EncodeToString([]byte(none))); got != "" {
				t.Errorf("%s is taken for credentials", none)
			}
		}
		for _, blank := range []string{"{}", `{"username":"","password":"","email":""}`} {
			if got, empty := credentials(e.EncodeToString([]byte(blank))); got == "" || !empty {
				t.Errorf("%s does not clear credentials", blank)
			}
		}
	}
}

func TestLogFormat(t *testing.T) {
	m := &api.LogMessage{
		Context: api.LogContext{ServiceID: "s", NodeID: "n", TaskID: "t"}, Timestamp: &types.Timestamp{Seconds: 1, Nanos: 5e8},
		Attrs: []api.LogAttr{{Key: "a", Value: "b, c"}}, Data: []byte("hi\n"),
	}
	for f, want := range map[logFormat]string{
		{}:                 "hi\n",
		{frames: true}:     "\x02\x00\x00\x00\x00\x00\x00\x03hi\n",
		{timestamps: true}: "1970-01-01T00:00:01.500000000Z hi\n",
		{details: true}:    "a=b%2C+c,com.docker.swarm.node.id=n,com.docker.swarm.service.id=s,com.docker.swarm.task.id=t hi\n",
	} {
		if got := string(f.frame(nil, 2, f.line(m))); got != want {
			t.Errorf("%+v: got %q, want %q", f, got, want)
		}
	}
}
