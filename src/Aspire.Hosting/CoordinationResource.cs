using Coordination.Server;

namespace Aspire.Hosting.ApplicationModel;

/// <summary>Represents a Coordination server in an Aspire application.</summary>
public sealed class CoordinationResource : Resource, IResourceWithConnectionString, IResourceWithWaitSupport
{
    internal CoordinationResource(string name, ReferenceExpression connectionString, EmbeddedServerOptions options)
        : base(name)
    {
        ConnectionStringExpression = connectionString;
        Options = options;
    }

    /// <summary>Gets the connection string, such as <c>127.0.0.1:2181</c>. Its value is available once the server has started.</summary>
    public ReferenceExpression ConnectionStringExpression { get; }

    internal EmbeddedServerOptions Options { get; }
}
