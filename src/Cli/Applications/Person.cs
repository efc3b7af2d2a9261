using System.Text.Json.Serialization;
using Coordination.Protocol;

namespace Coordination.Cli.Applications;

/// <param name="Application">The application to which the person is confined, or null for access to all.</param>
internal sealed record Person(string Name, string Identity, bool IsFull, string? Application = null)
{
    /// <summary>Whether the identity has a subject that the tool issues for this name.</summary>
    [JsonIgnore]
    public bool IsIssued => Identity.Split('~')[0] == Applications.Identity.OfName(Name);

    public string DescribeAccess() =>
        $"{(IsFull ? "full" : "read-only")} access to {(Application is null ? "all applications" : $"the application '{Application}' only")}";

    public bool MayUse(string? application) => Application is null || Application == application;

    public Acl Grant(Permissions ifFull) => Applications.Identity.Grant(Identity, IsFull ? ifFull : Permissions.Read);
}
