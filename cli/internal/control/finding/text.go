package finding

import (
	"fmt"
	"regexp"
	"strings"
	"sync"

	"github.com/p2pshare/p2pshare/cli/internal/control/gateway"
	"github.com/p2pshare/p2pshare/share"
)

const formPattern = `((?:[^|{}]|\{\w+\})*)`

var (
	choicePattern = sync.OnceValue(func() *regexp.Regexp {
		return regexp.MustCompile(`\{(\w+)\|(one|0):` + formPattern + `\|other:` + formPattern + `\}`)
	})
	placeholderPattern = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`\{\w+\}`) })
)

// fill replaces the placeholders of a text. They are a part of those in cli/language:
//
//	{name}                     a value, which the check has escaped
//	{path}                     a value, which is escaped here
//	{name_bytes}               a size, from an int64
//	{subject}, {cause}         what was passed to About and Because
//	{n|one:file|other:files}   the first form if the value is 1
//	{name|0:|other:, {name}}   the first form if the value is left out, empty or false
func (k Kind) fill(text string, values share.Values) string {
	text = choicePattern().ReplaceAllStringFunc(text, func(choice string) string { return chooseForm(choice, values) })
	return placeholderPattern().ReplaceAllStringFunc(text, func(placeholder string) string {
		name := strings.Trim(placeholder, "{}")
		size, isInt64 := values[name].(int64)
		switch {
		case name == "subject":
			return k.subject
		case name == "cause":
			return k.cause.Text
		case name == "path":
			return share.Escape(fmt.Sprint(values[name]))
		case isInt64 && strings.HasSuffix(name, "_bytes"):
			return gateway.SizeText(size)
		}
		return fmt.Sprint(values[name])
	})
}

func chooseForm(choice string, values share.Values) string {
	parts := choicePattern().FindStringSubmatch(choice)
	value := values[parts[1]]
	label := parts[2]
	first := parts[3]
	other := parts[4]
	isOne := fmt.Sprint(value) == "1"
	isEmpty := value == nil || value == "" || value == false
	switch {
	case label == "one" && isOne, label == "0" && isEmpty:
		return first
	}
	return other
}
