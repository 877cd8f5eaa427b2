package cluster

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"time"

	"holdfast/api/holdfast"
	"holdfast/internal/cli"
	"holdfast/internal/host/durable"
	"holdfast/internal/wire/diagnosis"
)

// bundle is what "ctl cluster support" has collected, and what it could not.
type bundle struct {
	printer  cli.Printer
	files    []*holdfast.ReportFile
	problems []string
}

func (b *bundle) add(name string, data []byte) {
	b.files = append(b.files, &holdfast.ReportFile{Name: name, Data: data})
}

func (b *bundle) lacks(format string, args ...any) {
	b.problems = append(b.problems, string(diagnosis.Redact(fmt.Appendf(nil, format, args...))))
}

// addJSON adds a value, or else the error with which reading it has failed.
func (b *bundle) addJSON(name string, value any, err error) {
	var text bytes.Buffer
	if err == nil {
		b.printer.Out = &text
		err = b.printer.JSON(value)
	}
	if err != nil {
		b.lacks("%s: %v", name, err)
		return
	}
	b.add(name, diagnosis.Redact(text.Bytes()))
}

// addReport adds the files of a manager. The names come from that manager, and are escaped so that they cannot lead out of the archive.
func (b *bundle) addReport(folder string, r *holdfast.GetReportResponse) {
	for _, f := range r.Files {
		name := "managers/" + url.PathEscape(folder) + "/" + url.PathEscape(f.Name)
		if f.Error != "" {
			b.lacks("%s: %s", name, f.Error)
		}
		if f.Error == "" || len(f.Data) > 0 {
			b.add(name, f.Data)
		}
	}
}

// save writes the archive, which only the user can read.
func (b *bundle) save(file string, now time.Time) error {
	if len(b.problems) > 0 {
		b.add("problems.txt", []byte(strings.Join(b.problems, "\n")+"\n"))
	}
	var data bytes.Buffer
	zipped := gzip.NewWriter(&data)
	archive := tar.NewWriter(zipped)
	for _, f := range b.files {
		header := &tar.Header{Name: "support/" + f.Name, Mode: 0o600, Size: int64(len(f.Data)), ModTime: now.Truncate(time.Second)}
		if err := archive.WriteHeader(header); err != nil {
			return err
		}
		if _, err := archive.Write(f.Data); err != nil {
			return err
		}
	}
	if err := errors.Join(archive.Close(), zipped.Close()); err != nil {
		return err
	}
	return durable.WriteFile(file, data.Bytes())
}
