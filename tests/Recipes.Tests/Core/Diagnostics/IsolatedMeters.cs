using System.Reflection;
using System.Runtime.Loader;

namespace Coordination.Recipes.Tests;

/// <summary>A second copy of the product, these tests and .NET's metrics. It has none of the clients, meters and listeners of other tests.</summary>
internal sealed class IsolatedMeters : AssemblyLoadContext
{
    private static readonly string[] Copied = ["Coordination.", "Microsoft.Extensions.", "Microsoft.AspNetCore", "System.Diagnostics.DiagnosticSource"];

    /// <summary>Runs the copy of an asynchronous method, or of a lambda that captures nothing.</summary>
    public Task RunAsync(Delegate test, params object[] arguments)
    {
        MethodBase copy = LoadFromAssemblyName(test.Method.Module.Assembly.GetName()).ManifestModule.ResolveMethod(test.Method.MetadataToken)!;
        return (Task)copy.Invoke(copy.IsStatic ? null : Activator.CreateInstance(copy.DeclaringType!), arguments)!;
    }

    protected override Assembly? Load(AssemblyName assemblyName) =>
        Array.Exists(Copied, prefix => assemblyName.Name!.StartsWith(prefix, StringComparison.Ordinal))
            ? LoadFromAssemblyPath(Default.LoadFromAssemblyName(assemblyName).Location)
            : null;
}
