namespace Coordination.Recipes;

/// <summary>
/// The application's ASP.NET Core server. It is accessed by reflection, because this library must also run without ASP.NET Core. The type
/// and property names are constants, so that the trimmer keeps those members.
/// </summary>
/// <param name="Urls">The URLs that the server listens on.</param>
/// <param name="IsInMemory">Whether it has no socket, like the test server of <c>WebApplicationFactory</c>.</param>
internal sealed record WebServer(IReadOnlyList<string> Urls, bool IsInMemory)
{
    private const string Assembly = ", Microsoft.AspNetCore.Hosting.Server.Abstractions";
    private const string ServerType = "Microsoft.AspNetCore.Hosting.Server.IServer" + Assembly;
    private const string AddressesType = "Microsoft.AspNetCore.Hosting.Server.Features.IServerAddressesFeature" + Assembly;

    /// <summary>Reads the web server's current URLs. They are final once the application has started.</summary>
    /// <returns>Null if the application has no web server.</returns>
    public static WebServer? Find(IServiceProvider services)
    {
        var serverType = Type.GetType(ServerType);
        var addressesType = Type.GetType(AddressesType);
        if (serverType is null || addressesType is null || services.GetService(serverType) is not { } server)
            return null;

        // The test server lists the configured URLs, although it does not listen on them.
        if (server.GetType().FullName is "Microsoft.AspNetCore.TestHost.TestServer")
            return new([], IsInMemory: true);

        List<string> urls = [];
        var features = serverType.GetProperty("Features")?.GetValue(server) as IEnumerable<KeyValuePair<Type, object>>;
        foreach ((Type type, object feature) in features ?? [])
        {
            if (type == addressesType && addressesType.GetProperty("Addresses")?.GetValue(feature) is IEnumerable<string> addresses)
                urls.AddRange(addresses);
        }

        return new(urls, IsInMemory: urls.Count == 0);
    }
}
