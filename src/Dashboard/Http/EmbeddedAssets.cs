using Microsoft.AspNetCore.Http;

namespace Coordination.Dashboard;

/// <summary>Serves the files of the <c>Assets</c> folder, which are embedded in the assembly.</summary>
internal static class EmbeddedAssets
{
    /// <summary>Serves the page. A URL without a trailing slash is redirected first, because the page uses relative URLs.</summary>
    public static Task SendPageAsync(HttpContext context)
    {
        string path = (context.Request.PathBase + context.Request.Path).ToUriComponent();
        if (path.Length == 0 || path.EndsWith('/'))
            return SendAsync(context, "index.html", "text/html; charset=utf-8");

        // A relative redirect also works behind a proxy that removes a prefix.
        context.Response.Redirect($".{path[path.LastIndexOf('/')..]}/{context.Request.QueryString}");
        return Task.CompletedTask;
    }

    public static Task SendAssetAsync(HttpContext context)
    {
        string name = context.Request.RouteValues["asset"] as string ?? "";
        return SendAsync(context, name, Path.GetExtension(name) switch
        {
            ".js" => "text/javascript; charset=utf-8",
            ".css" => "text/css; charset=utf-8",
            ".svg" => "image/svg+xml",
            _ => throw NotFound(),
        });
    }

    private static RequestRejectedException NotFound() => new(StatusCodes.Status404NotFound, "The dashboard has no such file.");

    private static async Task SendAsync(HttpContext context, string name, string contentType)
    {
        await using Stream content = typeof(EmbeddedAssets).Assembly.GetManifestResourceStream(name) ?? throw NotFound();
        context.Response.ContentType = contentType;
        context.Response.ContentLength = content.Length;
        await content.CopyToAsync(context.Response.Body, context.RequestAborted);
    }
}
