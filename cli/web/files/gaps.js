// Names the files that a version of a pin does not have as they were, in the same words for all rows.

import { h } from './dom.js'
import { t } from './lang.js'
import { visible } from './text.js'

/** @typedef {{count: number, names: string[]}} FileList */

/** @typedef {{missing?: FileList, carried?: FileList, changed?: FileList, unknown?: boolean}} Gaps */

const namesShown = 20

/** @type {(list: FileList) => string} */
function nameFiles({ count, names }) {
  const shown = names.slice(0, namesShown).map(visible)
  return count > shown.length ? t.andMore(shown.join(', '), count - shown.length) : shown.join(', ')
}

/**
 * describeGaps returns a sentence for each kind of gap, the worst first.
 * @type {(gaps?: Gaps) => string[]}
 */
export const describeGaps = ({ missing, carried, changed, unknown } = {}) => [
  unknown && t.gapsUnknown,
  missing && t.gapsMissing(nameFiles(missing)),
  carried && t.gapsCarried(nameFiles(carried)),
  changed && t.gapsChanged(nameFiles(changed)),
].filter(Boolean)

/** @type {(gaps?: Gaps) => HTMLElement[]} */
export const makeGaps = gaps => describeGaps(gaps).map(text => h('p', { class: 'warn' }, text))
