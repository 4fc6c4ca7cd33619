package report

import sharereport "github.com/p2pshare/p2pshare/share/report"

// Sentences has the values of those texts in an answer that mention a member, so that a terminal can show its name. The texts
// themselves stay strings, because scripts know them.
type Sentences []sharereport.Sentence

// Add returns the text of a sentence, and keeps its values if it has any.
func (all *Sentences) Add(s sharereport.Sentence) string {
	if !s.IsPlain() {
		*all = append(*all, s)
	}
	return s.String()
}

// Find returns the sentence that has made a text. Any other text has only words.
func (all Sentences) Find(text string) sharereport.Sentence {
	for _, s := range all {
		if s.String() == text {
			return s
		}
	}
	return sharereport.Sentence{{Text: text}}
}
