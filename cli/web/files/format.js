// Fills in the texts of cli/language, whose package comment describes their format. This module
// does not depend on the web interface: the page for links (cli/page) also uses it.

// parse returns the parts of a text: strings, { name } for a value, and { name, forms } for a
// choice. forms maps each label to the parts of its form.
function parse(text) {
  /** @type {[any[], Record<string, any[]>][]} */
  const open = []
  let parts = []
  for (const [token, name, labels] of text.matchAll(/\{\}|\{(\w+)(?:\}|(?=\|))|\|([\w,]+):|[^]/g)) {
    if (name) {
      const part = { name }
      parts.push(part)
      if (!token.endsWith('}')) open.push([parts, part.forms = {}])
    } else if (labels && open.length) {
      parts = []
      for (const label of labels.split(',')) open.at(-1)[1][label] = parts
    } else if (token === '}' && open.length) parts = open.pop()[0]
    else if (typeof parts.at(-1) === 'string') parts[parts.length - 1] += token
    else parts.push(token)
  }
  return parts
}

// filler returns a function that fills a text with values, by the rules of a language. The result
// is a string, or a list of strings and elements if a value is an element.
export function filler(lang) {
  const plurals = new Intl.PluralRules(lang)
  const numbers = new Intl.NumberFormat(lang)
  const parsed = new Map()
  const expand = (parts, values) => parts.flatMap(part => {
    if (!part.name) return part
    const value = values[part.name]
    const isNumber = typeof value === 'number'
    if (!part.forms) return isNumber ? numbers.format(value) : value?.nodeType ? value : String(value ?? '')
    const form = (!value || isNumber) && (part.forms[value || 0] ?? part.forms[plurals.select(value || 0)])
    return expand(form || part.forms.other, values)
  })
  return (text, values = {}) => {
    if (!parsed.has(text)) parsed.set(text, parse(text))
    const parts = expand(parsed.get(text), values)
    return parts.some(part => part.nodeType) ? parts : parts.join('')
  }
}

// textsOf returns the texts of a section by their keys. A key with parameters, such as
// "sendTo(who)", becomes a function.
export function textsOf(section, fill) {
  return Object.fromEntries(Object.entries(section).map(([signature, text]) => {
    const [key, ...names] = signature.match(/\w+/g)
    return [key, names.length ? (...values) => fill(text, Object.fromEntries(names.map((name, i) => [name, values[i]]))) : text]
  }))
}
