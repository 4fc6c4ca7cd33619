package human

import (
	"math"
	"testing"
)

func TestSize(t *testing.T) {
	for n, want := range map[int64]string{
		0: "0 B", 1: "1 B", 1023: "1023 B", 1024: "1.0 KiB", 1536: "1.5 KiB", 10 << 10: "10 KiB",
		1<<20 - 1: "1.0 MiB", 1 << 20: "1.0 MiB", 1288490189: "1.2 GiB", 580 << 20: "580 MiB", math.MaxInt64: "8.0 EiB",
	} {
		if got := Size(n); got != want {
			t.Errorf("Size(%d) = %q, want %q", n, got, want)
		}
	}
}

func TestParseSize(t *testing.T) {
	for _, c := range []struct {
		text string
		want int64
		bad  bool
	}{
		{"500M", 500 << 20, false},
		{"20G", 20 << 30, false},
		{"1.5TB", 15e11, false},
		{"4096", 4096, false},
		{"1 GiB", 1 << 30, false},
		{"0", 0, true},
		{"0.5", 0, true},
		{"", 0, true},
		{"-1G", 0, true},
		{"NaN", 0, true},
		{"G", 0, true},
		{"1X", 0, true},
		{"99999999T", 0, true},
	} {
		got, err := ParseSize(c.text)
		if (err != nil) != c.bad || (err == nil && got != c.want) {
			t.Errorf("ParseSize(%q) = %d, %v, want %d, error %v", c.text, got, err, c.want, c.bad)
		}
	}
}

func TestParseRate(t *testing.T) {
	for text, want := range map[string]int64{
		"": 0, "0": 0, "20000": 20000, "512K": 512 << 10, "10M": 10 << 20, "1.5M": 3 << 19,
		"1.5MB": 1_500_000, "50MB/s": 50_000_000, "100 MiB": 100 << 20, "2g": 2 << 30, "0.1M": 104857,
		"10mb": 10e6, "10Mb": 10e6, "10mb/s": 10e6, "10MBps": 10e6, "10MiB/s": 10 << 20,
		"10Mb/s": 1_250_000, "10 Mbit/s": 1_250_000, "10Mbps": 1_250_000, "10mbps": 1_250_000, "10 MBit": 1_250_000,
		"800kb/s": 100_000, "800 Kbps": 100_000, "1Gb/s": 125e6, "2.5Gbit/s": 312_500_000, "0 Mbit/s": 0,
		"100kb/s": 16 << 10, // too low as bits, but earlier versions have saved it
	} {
		if got, err := ParseRate(text); err != nil || got != want {
			t.Errorf("ParseRate(%q) = %d, %v, want %d", text, got, err, want)
		}
	}
	for _, text := range []string{"K", "-1M", "10X", "10MM", "NaN", "Inf", "1e30", "1M0", "10", "0x10M", "1KKB", "M10", "100kbit/s", "10kb/s", "Mbit/s", "10 MMbit/s"} {
		if got, err := ParseRate(text); err == nil {
			t.Errorf("ParseRate(%q) = %d, want an error", text, got)
		}
	}
}

func TestFormattedRateIsReadBack(t *testing.T) {
	for _, rate := range []int64{0, 16385, 50_000, 512 << 10, 2_000_000, 10 << 20} {
		if back, err := ParseRate(ExactRate(rate)); back != rate || err != nil {
			t.Errorf("%d is written as %s, and read as %d, %v", rate, ExactRate(rate), back, err)
		}
	}
}
