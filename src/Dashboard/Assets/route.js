// The page and its parameters are in the URL fragment, so the dashboard works under any prefix and every view can be bookmarked.

export function current() {
    const [, page, query] = /^#?\/?([^?]*)\??(.*)$/s.exec(location.hash);
    return { page, parameters: Object.fromEntries(new URLSearchParams(query)) };
}

export function link(page, parameters = {}) {
    const query = new URLSearchParams(Object.entries(parameters).filter(([, value]) => value)).toString().replaceAll('%2F', '/');
    return `#/${page}${query && '?'}${query}`;
}

/** A link to the current view with some parameters changed. */
export function amended(changes) {
    const { page, parameters } = current();
    return link(page, { ...parameters, ...changes });
}
