namespace Coordination.Recipes;

/// <summary>Describes a stored key that an instance accepted, but that probably does not have its intended effect.</summary>
/// <param name="Key">The configuration key or section, or an empty string if the warning is not about one key.</param>
/// <param name="Message">What is wrong and what to do. It names the key and never contains its value.</param>
public sealed record ConfigurationWarning(string Key, string Message);
