package cli

import "testing"

func TestNumbersInYAML(t *testing.T) {
	for number, want := range map[string]string{
		"0":                              "0",
		"-3":                             "-3",
		"18446744073709551615":           "18446744073709551615",
		"123456789012345678901234567890": "123456789012345678901234567890",
		"1.50":                           "1.50",
		"1e3":                            "!!float 1e3",
		"1e999":                          "!!float 1e999",
		`"1"`:                            `"1"`,
	} {
		got, err := toYAML([]byte(`{"size":` + number + "}"))
		if err != nil || string(got) != "size: "+want+"\n" {
			t.Errorf("%s is printed as %q, %v", number, got, err)
		}
	}
}
