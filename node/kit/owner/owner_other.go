//go:build !unix

package owner

import "os"

func MakeDirs(dir string) error { return os.MkdirAll(dir, 0o700) }

type Loan struct{}

func Borrow(dir, firstFile string) *Loan { return nil }

func (*Loan) End() {}

func ReturnNewFile(path, name string) {}
