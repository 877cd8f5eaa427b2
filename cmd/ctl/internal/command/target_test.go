package command

import (
	"strings"
	"testing"
)

func TestWithPort(t *testing.T) {
	for addr, want := range map[string]string{
		"m1": "m1:2377", "m1:4000": "m1:4000", "fd00::1": "[fd00::1]:2377", "[fd00::1]": "[fd00::1]:2377", "[fd00::1]:1": "[fd00::1]:1",
	} {
		if got := withPort(addr); got != want {
			t.Errorf("%s: got %s, want %s", addr, got, want)
		}
	}
}

func TestVariablesChooseTheCluster(t *testing.T) {
	const pem = "-----BEGIN CERTIFICATE-----\r\nabc\r\n"
	got, err := (&Env{Environ: []string{"CTL_CERT=" + pem}}).givenCertificate()
	if err != nil || string(got) != strings.ReplaceAll(pem, "\r", "") {
		t.Errorf("the certificate in the variable is %q, %v", got, err)
	}
	for want, environ := range map[string][]string{
		"is required to connect to m1:2377": {"CTL_ADDR=m1"},
		"are both set":                      {"CTL_ADDR=m1", "CTL_SOCKET=unix:///a"},
	} {
		if _, _, err := (&Env{Environ: environ}).target(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v: got %v, want %q", environ, err, want)
		}
	}
}
