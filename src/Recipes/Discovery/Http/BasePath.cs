namespace Coordination.Recipes;

/// <summary>The rule for the path of an instance's URL that both discovery APIs share.</summary>
internal static class BasePath
{
    /// <summary>Returns the path without its trailing slash, so it is empty for the root.</summary>
    public static string Of(Uri endpoint) => endpoint.AbsolutePath.TrimEnd('/');

    /// <summary>Whether a path, which may have a query, begins with the segments of a base path. Case is ignored, as in ASP.NET Core.</summary>
    public static bool Begins(string path, string basePath) =>
        path.StartsWith(basePath, StringComparison.OrdinalIgnoreCase) && path.AsSpan(basePath.Length) is [] or ['/' or '?', ..];

    /// <summary>Returns the URL of a call to an endpoint. The endpoint's path is added unless the call already begins with it.</summary>
    public static Uri Combine(Uri endpoint, string pathAndQuery)
    {
        string basePath = Of(endpoint);
        return new(endpoint.GetLeftPart(UriPartial.Authority) + (Begins(pathAndQuery, basePath) ? "" : basePath) + pathAndQuery);
    }
}
