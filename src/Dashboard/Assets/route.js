// The page and its parameters are in the URL fragment, so the dashboard works under any prefix and every view can be bookmarked.

export function current() {
    const [, page, query] = /^#?\/?([^?]*)\??(.*)$/s.exec(location.hash);
    return { page, parameters: Object.fromEntries(new URLSearchParams(query)) };
}

/** A link to a page. It keeps the selected application, unless the parameters name another. */
export function link(page, parameters = {}) {
    const all = { app: current().parameters.app, ...parameters };
    const query = new URLSearchParams(Object.entries(all).filter(([, value]) => value)).toString().replaceAll('%2F', '/');
    return `#/${page}${query && '?'}${query}`;
}

/** A link to the current view with some parameters changed. */
export function amended(changes) {
    const { page, parameters } = current();
    return link(page, { ...parameters, ...changes });
}
