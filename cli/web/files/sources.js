// Draws from which devices a download comes.

import { h, svg } from './dom.js'
import { t } from './lang.js'
import { rate, size, who } from './text.js'

const sourcesMax = 6
const rowHeight = 42

// drawSources draws a diagram of the sources: a line from each source to this peer, whose
// width shows its part of the rate, and the bytes received so far. The label has the same
// information for screen readers.
export function drawSources(box, sources, running) {
  const shown = sources.slice(0, sourcesMax)
  if (!shown.length) {
    if (box.firstChild) box.replaceChildren()
    return
  }
  // The diagram uses pixels, so that its text has the normal size.
  const width = Math.min(box.clientWidth || 540, 640)
  const left = Math.min(230, width * 0.55), right = width - 52
  const rates = shown.reduce((sum, s) => sum + s.rate, 0) || 1
  const height = shown.length * rowHeight
  const middle = height / 2
  const names = shown.map(nameSource)
  const said = shown.map((s, i) => t.atRate(names[i], size(s.bytes), s.rate && rate(s.rate))).join('; ')
  box.replaceChildren(svg('svg', { class: 'flow', viewBox: `0 0 ${width} ${height}`, width, height, role: 'img', 'aria-label': t.whoSends(said) },
    shown.map((s, i) => {
      const y = i * rowHeight + rowHeight / 2
      const thick = (1.5 + 7 * s.rate / rates).toFixed(1)
      const turn = (left + right) / 2
      return svg('g', { class: 's' + (i + 1) },
        svg('path', { d: `M${left + 18} ${y} C${turn} ${y} ${turn} ${middle} ${right - 12} ${middle}`, 'stroke-width': thick, class: running && s.rate ? 'on' : '' }),
        svg('circle', { cx: left + 10, cy: y, r: 6 }),
        svg('text', { x: left - 4, y: y - 3, 'text-anchor': 'end' }, cut(names[i], left / 7.2)),
        svg('text', { x: left - 4, y: y + 13, 'text-anchor': 'end', class: 'sub' },
          [size(s.bytes), s.rate ? rate(s.rate) : ''].filter(Boolean).join(' · ')))
    }),
    svg('circle', { cx: right, cy: middle, r: 10 }),
    svg('text', { x: right + 18, y: middle + 4, class: 'you' }, t.you)),
  sources.length > sourcesMax ? h('p', { class: 'meta' }, t.moreFiles(sources.length - sourcesMax)) : '')
}

/** @type {(source: {peer?: string, mirror?: string}) => string} */
export const nameSource = source => source.mirror ? host(source.mirror) : who(source.peer)

const cut = (text, max) => text.length > max ? text.slice(0, max - 1) + '…' : text
function host(url) { try { return new URL(url).host } catch { return url } }
