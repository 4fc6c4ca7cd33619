package report

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/names"
)

// Sentence is a message whose devices and content IDs are still values. The peer that writes a message does not know who reads
// it. So String returns the full form, which scripts know, and a terminal makes the brief form, with names and without details.
type Sentence []SentencePart

// SentencePart is some words of a Sentence, or one value.
type SentencePart struct {
	Text    string     `json:"text"`             // untrusted text: escape it before showing
	Only    string     `json:"only,omitempty"`   // the one form that has this part: full or brief; left out: both have it
	Device  peer.ID    `json:"device,omitempty"` // the device that the text stands for
	Content content.ID `json:"content,omitzero"` // the content that the text stands for
}

// The values of SentencePart.Only.
const (
	formFull  = "full"
	formBrief = "brief"
)

var verbPattern = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`%[^a-zA-Z%]*[a-zA-Z%]`) })

// Sentencef is like fmt.Sprintf, but keeps each peer.ID and content.ID as a value, also inside errors and other sentences. Pass an
// ID that the user must type as a string.
func Sentencef(format string, args ...any) Sentence {
	return splitFormat(fmt.Sprintf(format, args...), format, args)
}

// splitFormat returns the parts of whole, which package fmt has made of format and args.
func splitFormat(whole, format string, args []any) (s Sentence) {
	done := 0
	for _, at := range verbPattern().FindAllStringIndex(format, -1) {
		verb := format[at[0]:at[1]]
		s = append(s, plainWords(format[done:at[0]])...)
		done = at[1]
		switch {
		case verb == "%%":
			s = append(s, plainWords("%")...)
		case len(args) == 0, strings.ContainsAny(verb, "[*"): // the verbs do not take one argument each
			return plainWords(whole)
		default:
			s = append(s, formatArgument(verb, args[0])...)
			args = args[1:]
		}
	}
	return append(s, plainWords(format[done:])...)
}

func formatArgument(verb string, arg any) Sentence {
	if verb == "%s" || verb == "%v" || verb == "%w" {
		switch arg := arg.(type) {
		case Sentence:
			return arg
		case peer.ID:
			return Sentence{{Text: arg.String(), Device: arg}}
		case content.ID:
			return Sentence{{Text: arg.String(), Content: arg}}
		case error:
			return SentenceOf(arg)
		}
	}
	return plainWords(fmt.Sprintf(verb, arg))
}

func plainWords(text string) Sentence {
	if text == "" {
		return nil
	}
	return Sentence{{Text: text}}
}

// Mention returns the value for a device whose full form is Who.
func (t Trust) Mention(p peer.ID) Sentence { return Sentence{{Text: t.Who(p), Device: p}} }

// MentionMember returns the value for a device whose ID a group stores as text.
func MentionMember(id string) Sentence {
	p, _ := peer.Decode(id) // an invalid ID stays plain text
	return Sentence{{Text: names.Escape(id), Device: p}}
}

// Briefly returns a sentence with the full form of s, and another brief form.
func (s Sentence) Briefly(brief Sentence) Sentence {
	return slices.Concat(s.restrictTo(formFull), brief.restrictTo(formBrief))
}

// AsDetail returns a sentence that the brief form leaves out.
func (s Sentence) AsDetail() Sentence { return s.restrictTo(formFull) }

// Brief returns the parts of the brief form.
func (s Sentence) Brief() Sentence { return s.restrictTo(formBrief) }

func (s Sentence) restrictTo(form string) (parts Sentence) {
	for _, part := range s {
		if part.Only == "" || part.Only == form {
			part.Only = form
			parts = append(parts, part)
		}
	}
	return parts
}

// String returns the full form.
func (s Sentence) String() string {
	var b strings.Builder
	for _, part := range s.restrictTo(formFull) {
		b.WriteString(part.Text)
	}
	return b.String()
}

// IsPlain reports whether s has only words, which are the same in both forms.
func (s Sentence) IsPlain() bool {
	return !slices.ContainsFunc(s, func(part SentencePart) bool { return part != SentencePart{Text: part.Text} })
}

// AsMessage returns s as a message without a key.
func (s Sentence) AsMessage() Message { return Message{Text: s.String(), Parts: s} }

// Errorf is like fmt.Errorf, but keeps its arguments for SentenceOf.
func Errorf(format string, args ...any) error { return node.Errorf(format, args...) }

// Explainf returns an error that matches kind, such as ErrRefused. Its sentence must be complete without the words of the kind,
// because only the full form ends with them.
func Explainf(kind error, format string, args ...any) error {
	why := Errorf(format, args...)
	return &explainedError{Errorf("%w: %w", why, kind), why}
}

// explainedError makes its sentence only on request, because many are made before main.
type explainedError struct {
	error
	why error
}

func (e *explainedError) Unwrap() error      { return e.error }
func (e *explainedError) Sentence() Sentence { return SentenceOf(e.error).Briefly(SentenceOf(e.why)) }

type briefError struct {
	error
	brief Sentence
}

func (e *briefError) Unwrap() error      { return e.error }
func (e *briefError) Sentence() Sentence { return SentenceOf(e.error).Briefly(e.brief) }

// WithBrief returns an error that wraps err and has its text, but another brief form.
func WithBrief(err error, brief Sentence) error { return &briefError{err, brief} }

// SentenceOf returns node.PlainText of err, with the values of all errors in its chain.
func SentenceOf(err error) Sentence {
	switch e := err.(type) {
	case interface{ Sentence() Sentence }:
		return e.Sentence()
	case *node.FormattedError:
		return splitFormat(node.PlainText(err), e.Format, e.Args)
	case interface{ Unwrap() error }:
		return surroundCauses(err, e.Unwrap())
	case interface{ Unwrap() []error }:
		return surroundCauses(err, e.Unwrap()...)
	}
	return plainWords(node.PlainText(err))
}

// surroundCauses returns the sentences of the causes, with the words that err puts around them. It finds their places by their
// texts, because fmt.Errorf and errors.Join keep no format.
func surroundCauses(err error, causes ...error) (s Sentence) {
	rest := node.PlainText(err)
	for _, cause := range causes {
		if cause == nil {
			continue
		}
		inner := SentenceOf(cause)
		if before, after, found := strings.Cut(rest, inner.String()); found {
			s = slices.Concat(s, plainWords(before), inner)
			rest = after
		}
	}
	return append(s, plainWords(rest)...)
}

// DescribeCause is ErrorText, with the values of err unless that text is shortened.
func DescribeCause(err error) Sentence {
	s := SentenceOf(err)
	text := ErrorText(err)
	if s.String() != text {
		return plainWords(text)
	}
	return s
}

// MentionRequest returns a request, escaped. One without a name is a content ID.
func MentionRequest(w names.What) Sentence {
	if w.Name == "" {
		return Sentencef("%s", w.ID)
	}
	return plainWords(names.Escape(w.String()))
}
