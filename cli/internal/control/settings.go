package control

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/p2pshare/p2pshare/cli/internal/control/access"
	"github.com/p2pshare/p2pshare/cli/internal/control/aliases"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/folder"
	"github.com/p2pshare/p2pshare/cli/internal/control/localfiles"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/language"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share"
)

// SettingsStore saves the user's settings for later runs. The server makes one call at a time.
type SettingsStore interface {
	// Read returns the fields IPFS, Autostart, Menus, Bootstrap, ClosedNetwork, Locked and File. It sets NeedsRestart if the
	// saved network differs from that of the peer. The server knows the others.
	Read() (*Settings, error)
	// Save saves the settings in the request. The server has checked their values. Save changes nothing if
	// one of them is locked.
	Save(SettingsRequest) error
}

// SettingsRequest is the body of POST /settings. Settings that are left out stay the same.
type SettingsRequest struct {
	Alias     *string `json:"alias,omitempty"`     // name that this peer gives itself: one line of 1 to 64 bytes
	Folder    *string `json:"folder,omitempty"`    // absolute path of the directory for downloads and uploads; empty: the default
	Language  *string `json:"language,omitempty"`  // language of the web interface, such as "fr"; empty: that of the browser
	MaxUp     *int64  `json:"max_up,omitempty"`    // bytes per second for uploads, at least 16384; 0: no limit
	MaxDown   *int64  `json:"max_down,omitempty"`  // bytes per second for downloads, at least 16384; 0: no limit
	IPFS      *bool   `json:"ipfs,omitempty"`      // true: use the public IPFS network, from now on; false: not after the next start
	Internet  *bool   `json:"internet,omitempty"`  // the same for both IPFS and BitTorrent's Mainline DHT
	Autostart *bool   `json:"autostart,omitempty"` // true: start a daemon when the user logs in
	Activity  *bool   `json:"activity,omitempty"`  // false: add nothing to the activity list; the opposite of the setting no_activity
	Serve     *bool   `json:"serve,omitempty"`     // false: seed no later download and no followed directory; the opposite of the setting no_serve

	Menus         *bool `json:"menus,omitempty"`         // true: show p2pshare in the start menu and the file managers, and let it open links
	Notifications *bool `json:"notifications,omitempty"` // the opposite of the setting no_notifications
}

// Settings is the answer of GET /settings.
type Settings struct {
	Alias     string `json:"alias"`     // name that this peer gives itself
	Folder    string `json:"folder"`    // absolute path of the directory for downloads and uploads; empty: there is none
	Language  string `json:"language"`  // language of the web interface; empty: that of the browser
	MaxUp     int64  `json:"max_up"`    // bytes per second for uploads; 0: no limit
	MaxDown   int64  `json:"max_down"`  // bytes per second for downloads; 0: no limit
	IPFS      bool   `json:"ipfs"`      // true: the user has chosen to use the public IPFS network
	Internet  bool   `json:"internet"`  // true: the user has also chosen BitTorrent's Mainline DHT
	Autostart bool   `json:"autostart"` // true: a daemon starts when the user logs in, or with the machine
	Activity  bool   `json:"activity"`  // true: transfers are added to the activity list
	Serve     bool   `json:"serve"`     // true: downloads and followed directories are seeded

	Menus         bool `json:"menus"`         // true: the menus of this user have entries for this peer
	Notifications bool `json:"notifications"` // true: the peer shows notifications if it has a desktop

	Bootstrap     []string `json:"bootstrap,omitempty"`      // the saved bootstrap peers; POST /network changes them
	ClosedNetwork bool     `json:"closed_network,omitempty"` // true: a network key is saved

	Locked       SettingLocks `json:"locked"`
	NeedsRestart bool         `json:"needs_restart,omitempty"` // true: a setting takes effect only after POST /restart
	CanRestart   bool         `json:"can_restart"`             // true: POST /restart and POST /quit work
	CanShow      bool         `json:"can_show"`                // true: POST /show works for this client
	Local        bool         `json:"local"`                   // true: this client is on the same machine as the peer
	File         string       `json:"file"`                    // absolute path of the file with the settings; empty: this peer keeps none
}

// SettingsChanged is the answer of POST /settings.
type SettingsChanged struct{ Settings }

func (*SettingsChanged) Event() string { return "settings" }

// SettingLocks has the settings that POST /settings can't change.
type SettingLocks struct {
	Alias     SettingLock `json:"alias,omitzero"`
	Folder    SettingLock `json:"folder,omitzero"`
	Language  SettingLock `json:"language,omitzero"`
	MaxUp     SettingLock `json:"max_up,omitzero"`
	MaxDown   SettingLock `json:"max_down,omitzero"`
	IPFS      SettingLock `json:"ipfs,omitzero"`
	Autostart SettingLock `json:"autostart,omitzero"`
	Bootstrap SettingLock `json:"bootstrap,omitzero"`
	Activity  SettingLock `json:"activity,omitzero"`
	Serve     SettingLock `json:"serve,omitzero"`

	Menus         SettingLock `json:"menus,omitzero"`
	Notifications SettingLock `json:"notifications,omitzero"`
}

// SettingLock is the reason why a setting can't be changed.
type SettingLock struct {
	By   LockedBy `json:"by"`             // what decides the setting instead
	Name string   `json:"name,omitempty"` // name of the flag or the variable, or path of the service's file
}

type LockedBy string

const (
	LockedByFlag        LockedBy = "flag"
	LockedByEnvironment LockedBy = "environment"
	LockedBySystem      LockedBy = "system"      // a service that this peer must not change
	LockedUnsupported   LockedBy = "unsupported" // this system has no way to do it
)

var errNoSettings = fault.Errorf(fault.Refused, "this device keeps no settings")

// SettingsServer reports, saves and applies the settings that can change while the peer runs. It owns the present alias
// and language, and the lock that orders the changes.
type SettingsServer struct {
	node        *node.Node
	library     *share.Library
	coord       *coord.Coord // may be nil
	aliases     *aliases.Book
	folder      *folder.Folder
	muted       *atomic.Bool // the setting no_notifications
	connections *connectionServer
	stays       *Stays

	// These fields have their values from Config.
	service             api.Service
	temporary, askIPFS  bool
	canRestart, canShow bool
	startAlias          string
	startValues         []ConfigValue
	defaultFolder       string
	store               SettingsStore
	saveIPFS            func(on *bool) (next bool, err error)
	saveInternet        func(on bool) error
	tryNetwork          func(ctx context.Context, line string) (JoinAttempt, error)

	mu       sync.Mutex             // held while limits or settings change
	language atomic.Pointer[string] // see Config.Language
	alias    atomic.Pointer[string] // replaces startAlias; nil until the user renames this peer
	saves    atomic.Int64           // how often the settings were saved; the event "choices" reports it
}

// newSettingsServer also makes cfg.Folder the path of downloads.
func newSettingsServer(cfg Config, downloads *folder.Folder, muted *atomic.Bool, connections *connectionServer, stays *Stays) *SettingsServer {
	s := &SettingsServer{
		node:        cfg.Node,
		library:     cfg.Library,
		coord:       cfg.Coord,
		aliases:     cfg.Aliases,
		folder:      downloads,
		muted:       muted,
		connections: connections,
		stays:       stays,

		service:       cfg.Service,
		temporary:     cfg.Temporary,
		askIPFS:       cfg.AskIPFS,
		canRestart:    cfg.PrepareStop != nil,
		canShow:       cfg.ShowFile != nil,
		startAlias:    cfg.Alias,
		startValues:   cfg.Values,
		defaultFolder: cfg.DefaultFolder,
		store:         cfg.Settings,
		saveIPFS:      cfg.SwitchIPFS,
		saveInternet:  cfg.SaveInternet,
		tryNetwork:    cfg.TryNetwork,
	}

	s.setDownloadFolder(cfg.Folder)
	s.language.Store(new(cfg.Language))
	return s
}

func (s *SettingsServer) routes() []api.Route {
	return []api.Route{
		api.On("POST", pathLimits, api.Answers(s.changeLimits)),
		api.On("POST", pathIPFS, api.Answers(s.switchIPFS)),
		api.On("GET", pathSettings, api.Objects(s.readSettings)),
		api.On("POST", pathSettings, api.Answers(s.changeSettings)),
		api.On("POST", pathNetwork, api.Answers(s.joinNetwork)),
		api.On("GET", pathConfig, api.Lists(s.listConfig)).Listing("settings", ""),
	}
}

func (s *SettingsServer) readAlias() string { return *cmp.Or(s.alias.Load(), &s.startAlias) }

// readSettings answers GET /settings.
func (s *SettingsServer) readSettings(r *http.Request) (*Settings, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.describeSettings(r)
}

// describeSettings returns the settings. The caller holds s.mu.
func (s *SettingsServer) describeSettings(r *http.Request) (now *Settings, err error) {
	now = &Settings{IPFS: s.node.HasIPFS()}
	if s.store != nil {
		now, err = s.store.Read()
		if err != nil {
			return nil, err
		}
	}
	now.Alias, now.Folder, now.Language = s.readAlias(), s.folder.Path(), *s.language.Load()
	now.MaxUp, now.MaxDown = s.library.Limits()
	now.Activity, now.Notifications = s.library.RecordsActivity(), !s.muted.Load()
	now.Serve = s.library.SeedsDownloads()
	now.NeedsRestart = now.NeedsRestart || (now.IPFS != s.node.HasIPFS() && s.node.HasDHT())
	now.CanRestart, now.Local = s.canRestart, access.IsLocalClient(r)
	now.CanShow = now.Local && s.canShow
	return now, nil
}

// changeSettings answers POST /settings. It saves the settings before it applies them, so that the peer never
// runs with a setting that the next start would lose.
func (s *SettingsServer) changeSettings(r *http.Request, req SettingsRequest) (api.Event, error) {
	if s.store == nil {
		return nil, errNoSettings
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.checkAndCleanSettings(req); err != nil {
		return nil, err
	}
	if err := s.store.Save(req); err != nil {
		return nil, err
	}
	defer s.saves.Add(1)
	if req.Alias != nil {
		s.alias.Store(req.Alias)
		s.node.SetAlias(*req.Alias)
	}
	if req.Folder != nil {
		s.setDownloadFolder(cmp.Or(*req.Folder, s.defaultFolder))
	}
	if req.Language != nil {
		s.language.Store(req.Language)
	}
	up, down := s.library.Limits()
	s.library.SetLimits(*cmp.Or(req.MaxUp, &up), *cmp.Or(req.MaxDown, &down))
	if req.Notifications != nil {
		s.muted.Store(!*req.Notifications)
	}
	if req.Activity != nil {
		if err := s.library.SwitchActivity(*req.Activity); err != nil {
			return nil, err
		}
	}
	if req.Serve != nil {
		if err := s.library.SwitchSeeding(*req.Serve); err != nil {
			return nil, err
		}
	}
	if req.startsMainline() {
		s.node.UseMainline()
	}
	if req.startsIPFS() {
		if err := s.connections.joinIPFS(r.Context(), s.library.UseIPFS); err != nil {
			return nil, err
		}
	}
	now, err := s.describeSettings(r)
	if err != nil {
		return nil, err
	}
	return &SettingsChanged{*now}, nil
}

func (s *SettingsServer) checkAndCleanSettings(req SettingsRequest) error {
	if err := cmp.Or(checkRateLimits(req.MaxUp, req.MaxDown), api.CheckAlias(req.Alias)); err != nil {
		return err
	}
	if tag := req.Language; tag != nil && *tag != "" && !isSupportedLanguage(*tag) {
		return fault.Errorf(fault.Usage, "there are no texts in the language %q", share.Escape(*tag))
	}
	if req.startsIPFS() && !s.node.HasDHT() {
		return errNoDHT
	}
	if req.startsIPFS() && s.node.InClosedNetwork() {
		return node.ErrClosedNetwork
	}
	if req.Folder == nil || *req.Folder == "" {
		return nil
	}
	if !filepath.IsAbs(*req.Folder) {
		return localfiles.RelativePathError(*req.Folder)
	}
	*req.Folder = filepath.Clean(*req.Folder)
	if err := s.checkDownloadFolder(*req.Folder); err != nil {
		return fault.Errorf(fault.Refused, "files can't be saved in %s: %s", share.Escape(*req.Folder), fault.Of(err).Message).OfKind("bad_folder")
	}
	return nil
}

// checkDownloadFolder returns an error if downloads can't be saved in dir. The directory need not exist yet.
func (s *SettingsServer) checkDownloadFolder(dir string) error {
	if strings.TrimSpace(dir) != dir { // spaces around a setting are ignored when it is read
		return errors.New("its name ends with a space")
	}
	existing, err := localfiles.NearestExistingPath(dir)
	if err != nil {
		return cmp.Or(errors.Unwrap(err), err) // without the path, which the caller adds
	}
	if localfiles.IsInDataDirectory(existing) {
		return errors.New("it is in a data directory of p2pshare")
	}
	if err := s.library.CheckMounted(dir); err != nil {
		return err
	}
	probe, err := os.MkdirTemp(existing, share.IncomingTemp)
	if err != nil {
		return cmp.Or(errors.Unwrap(err), err) // without the name of the probe
	}
	// Only the disk knows which names it allows, so create the missing directories inside the probe.
	if err := os.MkdirAll(filepath.Join(probe, strings.TrimPrefix(dir, existing)), 0o700); err != nil {
		return errors.Join(cmp.Or(errors.Unwrap(err), err), osfile.RemoveAll(probe))
	}
	return osfile.RemoveAll(probe)
}

// setDownloadFolder makes dir the directory for downloads and uploads.
func (s *SettingsServer) setDownloadFolder(dir string) {
	s.folder.SetPath(dir)
	if dir != "" && s.service >= api.ServiceServing {
		// This records the disk of the folder, so that nothing is saved below its mount point while the disk is away.
		// An error is reported when something is to be saved there.
		_ = s.library.CheckMounted(dir)
	}
}

func (r SettingsRequest) startsMainline() bool { return r.Internet != nil && *r.Internet }

func (r SettingsRequest) startsIPFS() bool { return (r.IPFS != nil && *r.IPFS) || r.startsMainline() }

var errNoDHT = fault.Errorf(fault.Refused, "this device searches no DHT, so it can't use the public IPFS network").
	WithHint("start it without no_dht").WithKey("doctor.dht_off", nil)

// withConfiguredLanguage makes the pages of next use the language of the settings instead of the browser's.
func (s *SettingsServer) withConfiguredLanguage(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if tag := *s.language.Load(); tag != "" {
			r.Header.Set("Accept-Language", strings.Join(slices.Concat([]string{tag}, r.Header.Values("Accept-Language")), ","))
		}
		next.ServeHTTP(w, r)
	})
}

// Language returns the tag of the language that the user has chosen, or "".
func (s *SettingsServer) Language() string { return *s.language.Load() }

func isSupportedLanguage(tag string) bool { return language.Of(tag).Say("lang") == tag }

// ReadSettings returns the settings that ChangeSettings can change.
func (c *Client) ReadSettings(ctx context.Context) (now Settings, err error) {
	err = c.Fetch(ctx, pathSettings, &now)
	return now, err
}

// ChangeSettings changes settings of the peer, now and for later runs.
func (c *Client) ChangeSettings(ctx context.Context, req SettingsRequest) (*SettingsChanged, error) {
	return api.Call[*SettingsChanged](ctx, c.Client, http.MethodPost, pathSettings, req)
}
