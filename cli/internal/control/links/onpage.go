package links

import (
	"cmp"
	"context"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
	"golang.org/x/sync/errgroup"
)

// Links that open on a web page, in any browser and on any network. The page is itself a peer. It finds this
// one by the addresses in the link, and proves the code of an offer like other receivers.

// OfferOnPage returns the link that opens an offer on a web page. The URL of the page is given; if it is
// empty, the one in Config is used. OfferOnPage returns "" if there is no page, if browsers can't reach the
// peer that has the files, or if the code of the offer is used up.
func (s *Server) OfferOnPage(o share.Offer, page string) string {
	code, err := share.ParseCode(o.Code) // fails for a closed offer, which has only the number of its code
	page = cmp.Or(page, s.Cfg.WebPage)
	if page == "" || err != nil || (o.Left == 0 && !o.Sealed) {
		return ""
	}
	if peers := s.browserAddrs(o); len(peers) > 0 {
		return share.CodeLink{Code: code, Peers: peers}.OnPage(page)
	}
	return ""
}

// browserAddrs returns where web pages reach the peer that has the files of an offer.
func (s *Server) browserAddrs(o share.Offer) []peer.AddrInfo {
	if !o.Sealed {
		return s.Cfg.Contents.Node.BrowserAddrs()
	}
	holder := peer.AddrInfo{ID: o.Holder}
	for _, text := range o.HolderPages {
		if a, err := ma.NewMultiaddr(text); err == nil {
			holder.Addrs = append(holder.Addrs, a)
		}
	}
	if len(holder.Addrs) == 0 {
		return nil
	}
	return []peer.AddrInfo{holder}
}

// NewOfferOnPage is like OfferOnPage for an offer that was just made. It first waits until this peer knows how
// others can reach it, because a link that was sent can't be corrected. If a page is set, it warns the user when no link can be
// made, or when the link works only on this network.
func (s *Server) NewOfferOnPage(ctx context.Context, o share.Offer, page string, out *api.Stream) string {
	page = cmp.Or(page, s.Cfg.WebPage)
	if (o.To != "" && !o.Sealed) || page == "" {
		return ""
	}
	near := strings.HasPrefix(page, "http:") // the page is on this network, and so are its visitors
	if !near && !o.Sealed {
		s.Cfg.Contents.Node.AwaitReach(ctx)
	}
	link := s.OfferOnPage(o, page)
	peers := s.browserAddrs(o)
	switch {
	case link == "" && o.Sealed:
		out.Warn("link.none", "no link for the web page: browsers can't connect to the device that stores the files")
	case link == "":
		out.Warn("link.none", "no link for the web page: browsers can't connect to this device")
	case !near && o.Sealed && !node.Anywhere(peers[0].Addrs):
		out.Warn("link.only_at_holder", "the link for browsers works only on the network of the device that stores the files")
	case !near && len(peers) > 0 && !node.Anywhere(peers[0].Addrs):
		out.Warn("link.only_nearby", "the link for browsers works only on this network; to go further, see p2pshare help networks")
	}
	return link
}

// RequestOnPage returns the link with which others send files for a request from any browser. If there is no web
// page, this peer serves the page itself on the local network, at an IP address, in goroutines of g, until the
// request or ctx ends. RequestOnPage returns "" after a warning if browsers can't reach this peer.
func (s *Server) RequestOnPage(ctx context.Context, g *errgroup.Group, r share.Offer, page, address string, out *api.Stream) string {
	if cmp.Or(page, s.Cfg.WebPage) != "" {
		return s.NewOfferOnPage(ctx, r, page, out)
	}
	served, err := s.LinkOffered(ctx, g, r, address)
	if err != nil {
		out.Warn("link.none", "no link for browsers: "+fault.Of(err).Message)
		return ""
	}
	return s.NewOfferOnPage(ctx, r, webPageURL(served), out)
}

// webPageURL returns the URL of the web page that this peer serves together with a link for the local network.
func webPageURL(served string) string {
	root, _, _ := strings.Cut(served, "#")
	return root + "page"
}

// ShortRequestLink returns a form of the link of RequestOnPage that a person can type, or "" if the link is not on the page
// that this peer serves. The page at this address adds the peer's addresses.
func (s *Server) ShortRequestLink(r share.Offer, webLink string) string {
	served := s.OfOffer(r.ID)
	if served == "" || !strings.HasPrefix(webLink, webPageURL(served)) {
		return ""
	}
	root, _, _ := strings.Cut(served, "#")
	_, secret, _ := strings.Cut(webLink, "#")
	code, _, _ := strings.Cut(secret, "/") // unlike r.Code, it has no more digits than the page takes
	return root + "#" + code
}

// OpenRequestOnPage returns the link that RequestOnPage made for a request. It is empty if the request has ended,
// or was made for another web page than that in the settings.
func (s *Server) OpenRequestOnPage(r share.Offer) string {
	page := ""
	if served := s.OfOffer(r.ID); served != "" {
		page = webPageURL(served)
	}
	return s.OfferOnPage(r, page)
}

// ShareOnPage returns the link that opens a share on a web page, or "". The page is chosen as in OfferOnPage.
// A share for one peer has no such link, and neither has one in a closed network.
func (s *Server) ShareOnPage(sh share.Share, page string) string {
	page = cmp.Or(page, s.Cfg.WebPage)
	if page == "" || sh.Scope.To != "" || s.Cfg.Contents.Node.InClosedNetwork() {
		return ""
	}
	if peers := s.Cfg.Contents.Node.BrowserAddrs(); len(peers) > 0 {
		return share.Link{ID: sh.ID, Name: sh.Name, Kind: sh.Kind, Peers: peers}.OnPage(page)
	}
	return ""
}

// linkReceivers is how many browsers can download the file of one link through the web page.
const linkReceivers = 10_000

// offerFileOnWebPage makes the file of l available on the web page, too, if a page is set. For this it makes an offer
// that ends with l, so that only people with the link can download the file. Lists of offers omit this offer, because l
// is listed as a link.
func (s *Server) offerFileOnWebPage(ctx context.Context, l *servedLink, out *api.Stream) {
	if l.path == "" || cmp.Or(l.req.WebPage, s.Cfg.WebPage) == "" {
		return
	}
	library := s.Cfg.Contents.Library
	o, err := library.Send(ctx, share.SendOptions{Paths: []string{l.path}, Receivers: linkReceivers, ForLink: true, LinkedID: l.items[0].ID,
		Expire: max(time.Second, time.Until(l.expires))})
	if err != nil {
		out.Warn("link.none", "no link for the web page: "+err.Error())
		return
	}
	s.forPages.Store(o.ID, true)
	endShare := l.end
	l.end = func() {
		library.EndOffer(context.Background(), o.ID) // ignore the error: the offer may have ended already
		endShare()
	}
	link := s.NewOfferOnPage(ctx, o, l.req.WebPage, out)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.webLink = link
}

// IsForLink reports whether an offer was made only for the web page of a link.
func (s *Server) IsForLink(offer string) bool {
	_, ok := s.forPages.Load(offer)
	return ok
}
