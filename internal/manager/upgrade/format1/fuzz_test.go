package format1

import (
	"os"
	"slices"
	"testing"

	"holdfast/errkind"
)

// FuzzFiles checks that no content of the files makes the reader panic, or invent revisions.
func FuzzFiles(f *testing.F) {
	files, name := fixture()
	f.Add(files[firstSegment].Data, files[name].Data)
	f.Fuzz(func(t *testing.T, segment, snapshot []byte) {
		files[firstSegment].Data, files[name].Data = segment, snapshot
		if s, err := read(files); err == nil && s.Revision > lastRevision {
			t.Errorf("revision %d was never written", s.Revision)
		}
	})
}

// FuzzContent feeds the decoders behind the checksums, which mutated files never reach.
func FuzzContent(f *testing.F) {
	files, name := fixture()
	for _, e := range must(readLog(files)).entries {
		f.Add(e.body)
	}
	for _, revision := range must(splitSnapshot(files[name].Data))["log"] {
		f.Add(revision)
	}
	f.Add(files[firstSegment].Data[segmentHeaderSize+batchHeaderSize:][:sectorSize])
	f.Fuzz(func(t *testing.T, data []byte) {
		for _, decode := range []func(*State, []byte) error{
			(*State).applyEntry,
			(*State).loadRevision,
			func(s *State, data []byte) error {
				found, err := decodeTransaction(data)
				if err != nil {
					return err
				}
				return s.apply(found)
			},
			func(_ *State, data []byte) error { return sections{}.add("", data) },
			func(_ *State, data []byte) error {
				return splitBatch(slices.Clone(data), batchHeader{records: 4}, new(raftLog).add)
			},
		} {
			s := newState(identity{})
			if decode(s, data) != nil {
				continue
			}
			for key, o := range s.Objects {
				if key.ID == "" || key.ID != o.GetID() {
					t.Errorf("object %q is stored as %q", o.GetID(), key.ID)
				}
			}
		}
	})
}

func FuzzExport(f *testing.F) {
	f.Add(must(os.ReadFile("testdata/sqlite-releases.json")))
	f.Fuzz(func(t *testing.T, data []byte) {
		all, err := ParseExport(data)
		if err != nil && !errkind.Is(err, errkind.Invalid) {
			t.Errorf("error of another kind: %v", err)
		}
		for _, r := range all {
			if r.Summary().Number == 0 || slices.Contains(r.Uses(), "") {
				t.Errorf("accepted an incomplete release of %q", r.Stack)
			}
		}
	})
}
