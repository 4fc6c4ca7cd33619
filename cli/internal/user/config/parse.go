package config

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"

	"github.com/p2pshare/p2pshare/cli/internal/control"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/cli/internal/user/human"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
)

// parseValues parses the values and sets the other fields.
func (s *Settings) parseValues() error {
	s.Alias = s.Values["alias"].Text()
	if s.Alias == "" {
		s.Alias, _ = os.Hostname() // the alias stays empty if the host name is unknown
	}
	s.Inbox = share.InboxAsk
	s.Relay = node.RelayConfig{Rate: relayRate, Daily: relayDaily, Unlisted: s.Values["relay"].Text() == ""}
	s.Peers, _ = share.ParsePeers(s.Values["peer"].Texts) // ignore the error, because parseList also parses these addresses and returns it
	var listen [][]ma.Multiaddr
	defer func() { s.Listen = slices.Concat(listen...) }()
	return cmp.Or(
		s.checkNoKeyExposed(), // first, because other errors print the value
		parseList(s, "listen", &listen, parseListenOrPort),
		parseList(s, "announce", &s.Announce, parseAnnounce),
		parseList(s, "bootstrap", &s.Bootstrap, parseBootstrap),
		parseList(s, "peer", new([]peer.AddrInfo), share.ParsePeer),
		parseSetting(s, "no_lan", &s.NoLAN, parseBool),
		parseSetting(s, "partial_ok", &s.PartialOK, parseBool),
		parseSetting(s, "sync", new(bool), parseBool),
		parseSetting(s, "no_dht", &s.NoDHT, parseBool),
		parseSetting(s, "no_relay", &s.NoRelay, parseBool),
		parseSetting(s, "no_browsers", &s.NoBrowsers, parseBool),
		parseSetting(s, "open_router", &s.Router, parseRouterPolicy),
		parseSetting(s, "web_page", &s.WebPage, api.ParsePage),
		parseSetting(s, "language", &s.Language, parseLanguage),
		s.parseInternet(),
		parseSetting(s, "ipfs", &s.IPFS, parseBool),
		s.parseIPFSPeers(),
		parseSetting(s, "lan_port", &s.LANPort, parsePort),
		parseSetting(s, "max_up", &s.MaxUp, human.ParseRate),
		parseSetting(s, "max_down", &s.MaxDown, human.ParseRate),
		parseSetting(s, "no_compression", &s.NoCompression, parseBool),
		parseSetting(s, "no_yielding", &s.NoYielding, parseBool),
		parseSetting(s, "no_activity", &s.NoActivity, parseBool),
		parseSetting(s, "no_serve", &s.NoServe, parseBool),
		parseSetting(s, "no_notifications", &s.Muted, parseBool),
		parseSetting(s, "max_repair", &s.MaxRepair, parseMaxRepair),
		parseSetting(s, "relay", &s.Relay.Rate, human.ParseRate),
		parseSetting(s, "relay_daily", &s.Relay.Daily, sizeParserWithMin(node.CarriedMin)),
		s.parseRelayBlock(),
		parseSetting(s, "scrub", &s.Scrub, parseScrub),
		parseSetting(s, "cache_max", &s.CacheMax, sizeParserWithMin(share.CacheMaxMin)),
		parseSetting(s, "keep_old", &s.KeepOld, parseKeepOld),
		parseSetting(s, "capacity", &s.Capacity, sizeParserWithMin(1)),
		parseSetting(s, "api", &s.API, control.ParseAddr),
		parseSetting(s, "metrics", &s.Metrics, control.ParseAddr),
		parseList(s, "api_host", &s.APIHosts, func(name string) (string, error) { return name, control.CheckHostName(name) }),
		parseSetting(s, "pprof", &s.Pprof, parseBool),
		parseSetting(s, "log_file", &s.LogFile, s.Values["log_file"].makeAbsolute),
		parseSetting(s, "log_level", &s.LogLevel, parseLogLevel),
		parseSetting(s, "inbox", &s.Inbox, parseInbox),
		parseSetting(s, "accept_left", &s.AcceptLeft, sizeParserWithMin(1)),
		parseSetting(s, "timeout", &s.Timeout, human.ParseSpan),
		s.parseSecrets(),
	)
}

// parseSetting parses the value of a setting and stores it in *field. If the setting has no value, *field
// stays unchanged.
func parseSetting[T any](s *Settings, key string, field *T, parse func(string) (T, error)) (err error) {
	text := s.Values[key].Text()
	if text == "" {
		return nil
	}
	*field, err = parse(text)
	if err != nil {
		return s.invalidValueError(key, text, err)
	}
	return nil
}

func parseList[T any](s *Settings, key string, field *[]T, parse func(string) (T, error)) error {
	for _, text := range s.Values[key].Texts {
		v, err := parse(text)
		if err != nil {
			return s.invalidValueError(key, text, err)
		}
		*field = append(*field, v)
	}
	return nil
}

func (s *Settings) invalidValueError(key, text string, reason error) error {
	e := console.GeneralUsageError("%s %q (%s): %s", key, text, s.Values[key].from, fault.OneLine(reason.Error()))
	e.Hint = cmp.Or(fault.Of(reason).Hint, e.Hint)
	return e
}

func parseBool(text string) (bool, error) {
	b, err := strconv.ParseBool(text)
	if err != nil {
		return false, errors.New("not true or false")
	}
	return b, nil
}

func parsePort(text string) (int, error) {
	port, err := strconv.Atoi(text)
	if err != nil || port < 1 || port > 65535 {
		return 0, errors.New("not a port between 1 and 65535")
	}
	return port, nil
}

func parseRouterPolicy(text string) (node.RouterPolicy, error) {
	open, err := parseBool(text)
	if open {
		return node.RouterAlways, nil
	}
	return node.RouterNever, err
}

func parseInbox(text string) (share.InboxPolicy, error) {
	policy := share.InboxPolicy(text)
	if !slices.Contains([]share.InboxPolicy{share.InboxAsk, share.InboxTrusted, share.InboxKnown, share.InboxOff}, policy) {
		return "", errors.New("not ask, trusted, known or off")
	}
	return policy, nil
}

func parseLogLevel(text string) (*slog.Level, error) {
	level := new(slog.Level)
	if level.UnmarshalText([]byte(text)) != nil {
		return nil, errors.New("not debug, info, warn or error")
	}
	return level, nil
}

func parseScrub(text string) (time.Duration, error) {
	d, err := human.ParseSpan(text)
	if err == nil && d < coord.ScrubMin {
		err = fmt.Errorf("less than %s", coord.ScrubMin)
	}
	return d, err
}

// parseKeepOld reads 0 as no limit, like the rates.
func parseKeepOld(text string) (time.Duration, error) {
	if strings.EqualFold(strings.ReplaceAll(text, " ", ""), "forever") {
		return share.KeepForever, nil
	}
	d, err := human.ParseSpan(text)
	if err != nil {
		return 0, fmt.Errorf("%w, and not forever", err)
	}
	return cmp.Or(d, share.KeepForever), nil
}

// parseMaxRepair returns a value for coord.Config.FetchMax, where no limit is negative.
func parseMaxRepair(text string) (int64, error) {
	rate, err := human.ParseRate(text)
	return cmp.Or(rate, -1), err
}

// parseLanguage checks only the form of a language's tag, so that config.toml also works with a version that
// lacks the language.
func parseLanguage(tag string) (string, error) {
	if len(tag) != 2 || slices.ContainsFunc([]byte(tag), func(c byte) bool { return c < 'a' || c > 'z' }) {
		return "", errors.New("not two letters like en, de, es or fr")
	}
	return tag, nil
}

// sizeParserWithMin returns a function that parses a size. The size must be 0, or at least the given number of bytes.
func sizeParserWithMin(least int64) func(string) (int64, error) {
	return func(text string) (int64, error) {
		if text == "0" {
			return 0, nil
		}
		n, err := human.ParseSize(text)
		if err == nil && n < least {
			err = fmt.Errorf("less than %s", human.Size(least))
		}
		return n, err
	}
}
