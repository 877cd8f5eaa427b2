package compose

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestStrictRefusesAnEnvFileThatIsNotUTF8(t *testing.T) {
	name := filepath.Join(t.TempDir(), "latin1.env")
	if err := os.WriteFile(name, []byte("A=M\xfcller\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	file := strings.NewReader(`services: {a: {image: app, environment: ["A=${A}"]}}`)
	loaded, err := Load(t.Context(), Options{Files: []string{"-"}, Stdin: file, EnvFiles: []string{name}, Stack: "s"})
	if err != nil {
		t.Fatal(err)
	}
	if err := loaded.Strict(); err == nil || !strings.Contains(err.Error(), "latin1.env") {
		t.Errorf("got %v", err)
	}
}
