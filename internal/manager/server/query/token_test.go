package query_test

import (
	"encoding/base64"
	"errors"
	"math"
	"strings"
	"testing"

	"holdfast/errkind"
	"holdfast/internal/manager/server/query"
	"holdfast/internal/model/id"
)

func TestToken(t *testing.T) {
	for _, token := range []query.Token{
		{0, "a"}, {1, id.New()}, {math.MaxUint64, strings.Repeat("z", 128)}, {1 << 32, "\x00\xff"},
	} {
		got, err := query.DecodeToken(token.Encode())
		if err != nil || got != token {
			t.Errorf("%v became %v, %v", token, got, err)
		}
	}
}

func TestWrongToken(t *testing.T) {
	good := query.Token{Revision: 77, After: id.New()}.Encode()
	raw, err := base64.RawURLEncoding.DecodeString(good)
	if err != nil {
		t.Fatal(err)
	}
	wrong := []string{
		"", "x", "!!!!", good + "A", good[1:], good[:len(good)-1], good + "\n", strings.Repeat("A", 10_000),
		query.Token{Revision: 1}.Encode(), // begins after nothing
	}
	for i := range len(raw) * 8 { // each bit
		flipped := append([]byte(nil), raw...)
		flipped[i/8] ^= 1 << (i % 8)
		wrong = append(wrong, base64.RawURLEncoding.EncodeToString(flipped))
	}
	for _, s := range wrong {
		_, err := query.DecodeToken(s)
		if e, ok := errors.AsType[*errkind.Error](err); !ok || e.Kind != errkind.Invalid || e.Field != "continue" {
			t.Errorf("%q: %v", s, err)
		}
	}
}

func FuzzToken(f *testing.F) {
	f.Add("")
	f.Add(query.Token{Revision: 1, After: "a"}.Encode())
	f.Add(query.Token{Revision: math.MaxUint64, After: id.New()}.Encode())
	f.Fuzz(func(t *testing.T, s string) {
		token, err := query.DecodeToken(s)
		if err != nil {
			if !errkind.Is(err, errkind.Invalid) {
				t.Fatalf("kind %v", errkind.Of(err))
			}
			return
		}
		if token.Encode() != s {
			t.Fatalf("%q decodes to %v, which is encoded as %q", s, token, token.Encode())
		}
	})
}
