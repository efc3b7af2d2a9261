using System.Diagnostics.CodeAnalysis;
using Coordination.Recipes;
using Microsoft.Extensions.ServiceDiscovery;
using ServiceEndpoint = Microsoft.Extensions.ServiceDiscovery.ServiceEndpoint;

namespace Coordination.ServiceDiscovery;

/// <summary>Creates an endpoint provider for each address. Only addresses that could be service names wait for the ensemble.</summary>
internal sealed class EndpointProviderFactory(
    ServiceCatalog catalog, InstanceTable table, CoordinationDiscoveryOptions options, ServiceDiscoveryOptions framework, MixedSchemeWarning mixedSchemes)
    : IServiceEndpointProviderFactory
{
    private static readonly string[] HttpSchemes = [Uri.UriSchemeHttps, Uri.UriSchemeHttp];

    public bool TryCreateProvider(ServiceEndpointQuery query, [NotNullWhen(true)] out IServiceEndpointProvider? provider)
    {
        IReadOnlyList<string> schemes = query.IncludedSchemes.Count > 0 ? query.IncludedSchemes : HttpSchemes;
        string[] usable = NamesService(query) ? [.. schemes.Where(IsAllowed).Select(HttpScheme.Of).OfType<string>()] : [];
        provider = new Provider(catalog, table, query, usable, options, mixedSchemes);
        return true;
    }

    // An application that allows https also allows wss.
    private bool IsAllowed(string scheme) => framework.ApplyAllowedSchemes([scheme, HttpScheme.Of(scheme) ?? scheme]).Count > 0;

    // A registration must not be able to redirect the requests for an ordinary host, such as api.example.com.
    private static bool NamesService(ServiceEndpointQuery query)
    {
        if (query.IncludedSchemes.Any(static scheme => HttpScheme.Of(scheme) is null))
            return false;
        if (query.IncludedSchemes.Count > 1)
            return true;

        return Uri.TryCreate(query.IncludedSchemes.Count == 0 ? $"http://{query}" : query.ToString(), UriKind.Absolute, out Uri? uri)
            && uri is { HostNameType: not (UriHostNameType.IPv4 or UriHostNameType.IPv6), IsDefaultPort: true, IsLoopback: false }
            && !query.ServiceName.Contains('.', StringComparison.Ordinal);
    }

    /// <summary>
    /// Resolves one address. It never throws for a missing service and never waits for an instance, because YARP resolves all its clusters
    /// in one pass and would stop updating the other services.
    /// </summary>
    private sealed class Provider(
        ServiceCatalog catalog,
        InstanceTable table,
        ServiceEndpointQuery query,
        string[] schemes,
        CoordinationDiscoveryOptions options,
        MixedSchemeWarning mixedSchemes)
        : IServiceEndpointProvider, IHostNameFeature
    {
        public string HostName => query.ServiceName;

        public async ValueTask PopulateAsync(IServiceEndpointBuilder endpoints, CancellationToken cancellationToken)
        {
            if (schemes.Length == 0 || endpoints.Endpoints.Count > 0)
            {
                endpoints.AddChangeToken(catalog.Changed);
                return;
            }

            IReadOnlyList<ServiceInstance> all = await catalog.GetInstancesAsync(query.ServiceName, endpoints.AddChangeToken, cancellationToken);
            ServiceInstance[] instances = [.. all.Where(static instance => instance.AcceptsCalls())];
            string[] used = options.AllowMixedSchemes
                ? schemes
                : [.. schemes.Where(scheme => instances.Any(instance => instance.FindEndpoint(scheme, query.EndpointName) is not null)).Take(1)];

            // A process that crashed and restarted on the same port is registered twice until its old session expires.
            Dictionary<Uri, string?> added = [];
            foreach (ServiceInstance instance in instances)
            {
                Uri? uri = used.Select(scheme => instance.FindEndpoint(scheme, query.EndpointName)).FirstOrDefault(static u => u is not null);
                if (uri is null)
                    continue;

                string? target = ServiceTarget.Find(instance, uri);
                if (!added.TryAdd(uri, target))
                {
                    added[uri] = added[uri] == target ? target : null;
                    continue;
                }

                var endpoint = ServiceEndpoint.Create(new UriEndPoint(uri));
                endpoint.Features.Set<IServiceEndpointProvider>(this);
                if (options.UseServiceNameAsHost)
                    endpoint.Features.Set<IHostNameFeature>(this);
                endpoint.Features.Set(instance);
                endpoints.Endpoints.Add(endpoint);
            }

            table.Update($"{query}", catalog, added);
            mixedSchemes.Update($"{query}", HttpScheme.FindPlainBesideTls(used, added.Keys));
        }

        // The catalog owns the change tokens, so there is nothing to dispose. The tokens must outlive the provider, which is disposed after
        // a few idle seconds while YARP still waits on them.
        public ValueTask DisposeAsync() => ValueTask.CompletedTask;

        public override string ToString() => "Coordination";
    }
}
