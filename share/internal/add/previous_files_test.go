package add

import "testing"

func TestPreviousRecordHoldsOnlyForAnUnchangedFile(t *testing.T) {
	c := openCatalog(t)
	dir := t.TempDir()
	song := describeFile(dir, "song", "la")
	touched := song.Record.Identity
	touched.Mtime++
	p := newPreviousFiles(c, recordDir(t, c, dir, song).Key, nil, true)

	check := func(how string) {
		h, ok, err := p.findUnchangedRecord(song.Path, song.Record.Identity)
		if !ok || err != nil || h.Record != song.Record || !h.Watched {
			t.Errorf("%s: the unchanged file has %+v, %t, %v; want its record, watched", how, h, ok, err)
		}
		if _, ok, err := p.findUnchangedRecord(song.Path, touched); ok || err != nil {
			t.Errorf("%s: the touched file has a record: %t, %v; want none", how, ok, err)
		}
	}
	check("one by one")
	p.beginReadingAhead()
	check("read ahead")
}
