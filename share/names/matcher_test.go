package names

import "testing"

func TestMatcherReadsAsAPersonDoes(t *testing.T) {
	for _, tt := range []struct {
		query string
		name  Name
		want  bool
	}{
		{"cafe", "Caf\u00e9.jpg", true},
		{"cafe", "Cafe\u0301.jpg", true},
		{"CAFE\u0301", "cafe.jpg", true},
		{"ilhanlı", "İlhanlı.pdf", true},
		{"ilhanli", "İLHANLI.pdf", true},
		{"lodz strasse", "Łódź Straße.png", true},
		{`"ann's talk"`, "Ann’s talk.mp4", true},
		{"ann’s", "Annʼs talk.mp4", true},
		{"IMG_0002", "IMG_0002.JPG", true},
		{"holi", "Summer holiday.mp4", true},
		{"ho", "Summer holiday.mp4", false},
		{"day", "holiday day.mp4", true},
		{"day", "holiday.mp4", false},
		{"photos", "HolidayPhotos2024.zip", true},
		{"2024 pho", "HolidayPhotos2024.zip", true},
		{"holidayphotos", "HolidayPhotos2024.zip", true},
		{"otos", "HolidayPhotos2024.zip", false},
		{"page html", "myHTMLPage.txt", true},
		{"ete", "Photos\u00c9t\u00e9.zip", true},
		{"48213", "Invoice48213.pdf", true},
		{"10:30", "Meeting 10.30.txt", true},
		{"plan -draft", "PlanDraft.pdf", false},
		{"menu -cafe", "Café menu.pdf", false},
		{"menu -caf", "Café menu.pdf", true},
		{"menu ext:txt", "menu.pdf", false},
		{"menu -ext:pdf", "menu.PDF", false},
		{"menu size:>10", "menu.pdf", false},
		{"京タ", "東京タワー.jpg", true},
		{"ガイド", "旅行ｶﾞｲﾄﾞ.pdf", true},
		{"한", "한국.pdf", false},
		{"한국", "한국.pdf", true},
	} {
		q, err := ParseQuery(tt.query)
		if err != nil {
			t.Fatal(err)
		}
		if got := NewMatcher(q).Match(tt.name, 10); got != tt.want {
			t.Errorf("%s matches %q: %v, want %v", tt.query, tt.name, got, tt.want)
		}
	}
}
