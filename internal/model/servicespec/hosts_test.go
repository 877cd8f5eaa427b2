package servicespec_test

import (
	"testing"

	"holdfast/api"
	"holdfast/internal/model/servicespec"
)

func TestMentionsHost(t *testing.T) {
	for entry, want := range map[string]bool{
		"URL=postgres://db/shop":             true,
		"URL=postgres://app:pw@db:5432/shop": true,
		"URL=http://DB":                      true,
		"URL=http://db?x=1":                  true,
		"BROKERS=a:9092,db:9092":             true,
		"DSN=app:pw@tcp(db:3306)/shop":       true,
		"TARGET=db:5432":                     true,
		"DB_HOST=db":                         true,
		"PMA_server_name=db":                 true,
		"POSTGRES_DB=db":                     false,
		"DB_HOST=db2":                        false,
		"DB_HOST=prod_db":                    false,
		"TARGET=prod_db:5432":                false,
		"URL=http://db.example.com":          false,
		"URL=postgres://db:pw@other/db":      false,
		"URL=postgres://db:1234@other/db":    false,
		"IMAGE=library/db:16":                false,
	} {
		if got := servicespec.MentionsHost(&api.ContainerSpec{Env: []string{entry}}, "db"); got != want {
			t.Errorf("%s: got %t", entry, got)
		}
	}

	if !servicespec.MentionsHost(&api.ContainerSpec{Args: []string{"--store=db:6379"}}, "db") {
		t.Error("an argument does not count")
	}
}
