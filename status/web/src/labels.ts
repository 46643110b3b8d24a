// Short forms of long names, by the same rule as the Go package cmd/memberlist/internal/caption.

// A word has the separators before it. A long word counts as several.
const WORD = /[-._/:@ ]*[^-._/:@ ]{1,10}|[-._/:@ ]+/gu;
const SEPARATORS = /^[-._/:@ ]+/;

type Words = string[];

// shorten cuts the names that have more than width characters. Such a name keeps the words that tell it from all
// others, even beyond width, and then as many of its rarest words as fit. "…" stands for the rest.
export function shorten(names: string[], width: number): string[] {
  const words = names.map((name): Words => name.match(WORD) ?? []);
  const short = names.map((name, i) => (name.length > width ? shortenOne(words[i], words.filter((_, k) => k !== i), width) : name));
  return short.map((label, i) => (short.indexOf(label) === short.lastIndexOf(label) ? label : names[i]));
}

function shortenOne(words: Words, others: Words[], width: number): string {
  const kept = words.map(() => false);
  // rarest returns the place of the word, not yet kept, that the fewest rivals have in the same place, or -1.
  const rarest = (rivals: Words[]) => {
    const uses = words.map((word, place) => (kept[place] ? Infinity : rivals.filter((rival) => rival[place] === word).length));
    return kept.includes(false) ? uses.indexOf(Math.min(...uses)) : -1;
  };
  const joinKept = () =>
    words.map((word, i) => {
      const afterGap = i > 0 && !kept[i - 1];
      if (kept[i]) return afterGap ? word.replace(SEPARATORS, '') : word;
      return afterGap ? '' : '…';
    }).join('');

  for (let rivals = others; rivals.length && kept.includes(false); ) {
    const place = rarest(rivals);
    kept[place] = true;
    rivals = rivals.filter((rival) => rival[place] === words[place]);
  }
  let short = joinKept();
  while (kept.includes(false)) {
    kept[rarest(others)] = true;
    if (joinKept().length > width) break;
    short = joinKept();
  }
  return short;
}
